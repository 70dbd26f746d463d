// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking;
using Swarm.Networking.Netlink;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>
/// Waits until the engine has created the network namespace of a container. The engine requests the links before that, and sends no message
/// later. Thread-safe.
/// </summary>
internal sealed class SandboxWatch(TimeProvider time) : IAsyncDisposable
{
    private const int MaxFastChecks = 600;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan SlowInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _waits = [];

    /// <summary>Gets whether a file is a network namespace. Engines create an empty file first.</summary>
    public static bool IsNamespace(string file)
    {
        if (!File.Exists(file))
        {
            return false;
        }

        try
        {
            using NetworkNamespace sandbox = NetworkNamespace.Open(file);
            return sandbox.Run(static () => true);
        }
        catch (NetlinkException)
        {
            return false;
        }
    }

    /// <summary>Calls a function as soon as the namespace exists. The wait ends when <paramref name="isNeeded"/> returns false.</summary>
    public void Wait(string file, Func<bool> isNeeded, Func<CancellationToken, Task> created)
    {
        lock (_lock)
        {
            _waits.RemoveAll(static w => w.IsCompleted);
            _waits.Add(WaitAsync(file, isNeeded, created, _stop.Token));
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        Task[] waits;
        lock (_lock)
        {
            waits = [.. _waits];
        }

        await Task.WhenAll(waits);
        _stop.Dispose();
    }

    private async Task WaitAsync(string file, Func<bool> isNeeded, Func<CancellationToken, Task> created, CancellationToken stop)
    {
        await Task.Yield();
        try
        {
            for (int check = 0; isNeeded(); check++)
            {
                if (IsNamespace(file) && isNeeded())
                {
                    await created(stop);
                    return;
                }

                await Task.Delay(check < MaxFastChecks ? Interval : SlowInterval, time, stop);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or TaskControllerException)
        {
            // The program ends, or the container has ended.
        }
    }
}

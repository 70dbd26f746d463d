// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking;
using Swarm.Networking.Netlink;
using Swarm.Runtime;

namespace Swarm.Agent.Networking;

/// <summary>
/// Polls for a container's network namespace. The engine requests links before creating the namespace and sends no notification afterward.
/// Thread-safe.
/// </summary>
internal sealed class SandboxWatch(TimeProvider time) : IAsyncDisposable
{
    private const int MaxFastChecks = 600;
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan SlowInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly List<Task> _waits = [];

    /// <summary>Determines whether a file is a network namespace rather than the empty placeholder that the engine creates first.</summary>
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

    /// <summary>Invokes a callback once the namespace exists. Polling stops if <paramref name="isNeeded"/> returns false.</summary>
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
            // The process is shutting down, or the container has exited.
        }
    }
}

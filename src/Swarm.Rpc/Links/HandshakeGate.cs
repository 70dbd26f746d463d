// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;

namespace Swarm.Rpc.Links;

/// <summary>Runs a <see cref="HandshakeQueue{T}"/>. Use only on the handshake poller's thread.</summary>
internal sealed class HandshakeGate(TimeSpan maxWait, TimeProvider time)
{
    /// <summary>How long a worker may wait. Agents give up after five seconds, and need the rest to open their session.</summary>
    public static readonly TimeSpan MaxWorkerWait = TimeSpan.FromSeconds(3);

    // One timer for all connections, because waking this thread costs more than rejecting one.
    private static readonly TimeSpan SweepInterval = TimeSpan.FromMilliseconds(250);

    private readonly HandshakeQueue<TaskCompletionSource<IDisposable?>> _queue = new(2 * Environment.ProcessorCount, maxWait);
    private readonly MonotonicClock _clock = new(time);
    private bool _isSweeping;

    private static SocketPoller Poller => SocketPoller.Handshakes;

    /// <summary>Waits for a slot.</summary>
    /// <returns>The slot, which the caller must dispose once, or null if the connection must be closed.</returns>
    public Task<IDisposable?> EnterAsync()
    {
        var admitted = new TaskCompletionSource<IDisposable?>();
        _queue.Add(admitted, _clock.Now);
        Advance();
        if (!_queue.IsEmpty && !_isSweeping)
        {
            _ = SweepAsync();
        }

        return admitted.Task;
    }

    private void Exit() =>
        Poller.Post(() =>
        {
            _queue.Release();
            Advance();
        });

    private void Advance()
    {
        while (_queue.TryReject(_clock.Now, out TaskCompletionSource<IDisposable?> rejected))
        {
            rejected.SetResult(null);
        }

        while (_queue.TryAdmit(_clock.Now, out TaskCompletionSource<IDisposable?> admitted))
        {
            admitted.SetResult(new Slot(this));
        }
    }

    private async Task SweepAsync()
    {
        _isSweeping = true;
        while (!_queue.IsEmpty)
        {
            await Poller.DelayAsync(SweepInterval, time);
            Advance();
        }

        _isSweeping = false;
    }

    private sealed class Slot(HandshakeGate gate) : IDisposable
    {
        public void Dispose() => gate.Exit();
    }
}

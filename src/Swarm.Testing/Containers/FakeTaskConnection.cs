// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Testing;

/// <summary>One end of an in-memory TCP connection, with backpressure and half-close.</summary>
internal sealed class FakeTaskConnection : TaskConnection
{
    private const int WindowBytes = 256 << 10;

    private readonly FakeMonitor _monitor;
    private readonly Queue<byte[]> _received = new();
    private int _offset;
    private long _unread;
    private bool _hasCompletedWrites;
    private bool _isClosed;

    public FakeTaskConnection()
    {
        _monitor = new FakeMonitor();
        Peer = new FakeTaskConnection(this);
    }

    private FakeTaskConnection(FakeTaskConnection peer)
    {
        _monitor = peer._monitor;
        Peer = peer;
    }

    public FakeTaskConnection Peer { get; }

    private bool CanSend => !_hasCompletedWrites && !_isClosed && !Peer._isClosed;

    public override Task CompleteWritesAsync(CancellationToken cancellationToken = default)
    {
        _monitor.Change(() => _hasCompletedWrites = true);
        return Task.CompletedTask;
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await _monitor.WaitAsync(() => _unread > 0 || !Peer.CanSend, cancellationToken);
        int count = 0;
        _monitor.Change(() =>
        {
            if (_received.TryPeek(out byte[]? first))
            {
                count = Math.Min(buffer.Length, first.Length - _offset);
                first.AsMemory(_offset, count).CopyTo(buffer);
                _unread -= count;
                _offset += count;
                if (_offset == first.Length)
                {
                    _received.Dequeue();
                    _offset = 0;
                }
            }
        });
        return count;
    }

    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        await _monitor.WaitAsync(() => Peer._unread < WindowBytes || !CanSend, cancellationToken);
        _monitor.Change(() =>
        {
            if (!CanSend)
            {
                throw new IOException("The connection is closed.");
            }

            if (!buffer.IsEmpty)
            {
                Peer._received.Enqueue(buffer.ToArray());
                Peer._unread += buffer.Length;
            }
        });
    }

    protected override void Dispose(bool disposing)
    {
        _monitor.Change(() => _isClosed = true);
        base.Dispose(disposing);
    }
}

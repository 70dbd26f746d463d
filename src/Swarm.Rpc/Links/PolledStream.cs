// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc.Links;

/// <summary>
/// A TCP stream that does not use the thread pool. Reads must run on the poller thread, but any thread can write or close. Writes never
/// block; data the kernel cannot accept yet is buffered.
/// </summary>
internal sealed class PolledStream : Stream
{
    private readonly Lock _gate = new();
    private readonly Socket _socket;
    private readonly TcpMonitor _monitor;
    private readonly Queue<byte[]> _unsent = new();
    private SocketPoller _poller;
    private int _headOffset;
    private volatile int _unsentBytes;
    private bool _isReadable;
    private bool _isClosed;

    /// <summary>Creates a stream that owns a connected socket and initially uses the given handshake poller.</summary>
    public PolledStream(Socket socket, SocketPoller poller, TimeProvider time)
    {
        _poller = poller;
        _socket = socket;
        socket.NoDelay = true;
        _monitor = new TcpMonitor(socket, TlsDialer.UnreachableTimeout, time, () => Close(discards: true));
    }

    /// <summary>Gets the number of buffered bytes not yet accepted by the kernel.</summary>
    public int Unsent => _unsentBytes;

    /// <summary>Gets or sets the callback invoked when <see cref="Unsent"/> reaches 0.</summary>
    public Action? Drained { get; set; }

    /// <summary>Gets whether the first bytes received were <see cref="LinkFrames.DeclineAlert"/>, or null before any arrive.</summary>
    public bool? IsDeclined { get; private set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw NotSupported();

    public override long Position
    {
        get => throw NotSupported();
        set => throw NotSupported();
    }

    /// <summary>Moves the stream to the poller for established links and starts the reader there.</summary>
    /// <returns>False if the stream is closed or still has unsent handshake data.</returns>
    public bool TryMoveToLinks(Action read)
    {
        lock (_gate)
        {
            if (_isClosed || _unsentBytes > 0)
            {
                return false;
            }

            _poller = SocketPoller.Links;
            _poller.Post(read);
            return true;
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            // Yield to the poller on every read so that a fast sender can't starve other sockets. SslStream uses zero-byte reads to wait
            // for data.
            if (!_isReadable && !await _poller.WaitAsync(_socket, SelectMode.SelectRead))
            {
                throw new IOException("the connection was closed");
            }

            _isReadable = buffer.IsEmpty;
            if (buffer.IsEmpty)
            {
                return 0;
            }

            int count = _socket.Receive(buffer.Span, SocketFlags.None, out SocketError error);
            if (error != SocketError.WouldBlock)
            {
                IsDeclined ??= buffer.Span[..count].SequenceEqual(LinkFrames.DeclineAlert);
                return error == SocketError.Success ? count : throw new IOException(new SocketException((int)error).Message);
            }
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Writes bytes without blocking. Errors surface only on reads.</summary>
    public override void Write(ReadOnlySpan<byte> buffer)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _monitor.OnWrite();
            ReadOnlySpan<byte> rest = _unsent.Count > 0 ? buffer : buffer[Send(buffer)..];
            if (rest.IsEmpty)
            {
                return;
            }

            _unsent.Enqueue(rest.ToArray());
            _unsentBytes += rest.Length;
            if (_unsent.Count == 1)
            {
                _poller.Post(() => _ = DrainAsync());
            }
        }
    }

    public override void Write(byte[] buffer, int offset, int count) => Write(buffer.AsSpan(offset, count));

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Write(buffer.Span);
        return ValueTask.CompletedTask;
    }

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Flush() { }

    public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public override int Read(byte[] buffer, int offset, int count) => throw NotSupported();

    public override long Seek(long offset, SeekOrigin origin) => throw NotSupported();

    public override void SetLength(long value) => throw NotSupported();

    protected override void Dispose(bool disposing)
    {
        Close(discards: false);
        base.Dispose(disposing);
    }

    private static NotSupportedException NotSupported() => new("a link stream supports only asynchronous reads and is not seekable");

    private void Close(bool discards)
    {
        lock (_gate)
        {
            if (_isClosed)
            {
                return;
            }

            _isClosed = true;
            _monitor.Dispose();
            _poller.Post(() =>
            {
                if (discards)
                {
                    // The peer is unreachable, so discard unsent data instead of lingering.
                    _socket.Close(0);
                }

                _poller.Close(_socket);
            });
        }
    }

    // The caller must hold the lock. On error, reports all bytes as sent and leaves the reader to surface the failure.
    private int Send(ReadOnlySpan<byte> bytes)
    {
        int count = _socket.Send(bytes, SocketFlags.None, out SocketError error);
        return error is SocketError.Success or SocketError.WouldBlock ? count : bytes.Length;
    }

    private async Task DrainAsync()
    {
        while (await _poller.WaitAsync(_socket, SelectMode.SelectWrite))
        {
            if (TrySendAll())
            {
                Drained?.Invoke();
                return;
            }
        }
    }

    private bool TrySendAll()
    {
        lock (_gate)
        {
            while (_unsent.TryPeek(out byte[]? first))
            {
                int count = Send(first.AsSpan(_headOffset));
                _headOffset += count;
                _unsentBytes -= count;
                if (_headOffset < first.Length)
                {
                    return false;
                }

                _unsent.Dequeue();
                _headOffset = 0;
            }

            return true;
        }
    }
}

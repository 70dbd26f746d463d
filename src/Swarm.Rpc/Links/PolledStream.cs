// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Rpc.Internal;
using Swarm.Rpc.Tls;

namespace Swarm.Rpc.Links;

/// <summary>
/// A TCP connection that needs no thread pool. Read it only on the thread of its poller. Any thread can write or close it. A write never blocks:
/// the stream keeps what the kernel does not take.
/// </summary>
internal sealed class PolledStream : Stream
{
    private readonly Lock _gate = new();
    private readonly Socket _socket;
    private readonly TcpMonitor _monitor;
    private readonly Queue<byte[]> _unsent = new();
    private SocketPoller _poller;
    private int _sentOfFirst;
    private volatile int _unsentBytes;
    private bool _isReadable;
    private bool _isClosed;

    /// <summary>Creates a stream that owns a connected socket. It starts with the poller of its handshake.</summary>
    public PolledStream(Socket socket, SocketPoller poller, TimeProvider time)
    {
        _poller = poller;
        _socket = socket;
        socket.NoDelay = true;
        _monitor = new TcpMonitor(socket, TlsDialer.UnreachableTimeout, time, () => Close(discards: true));
    }

    /// <summary>Gets the number of bytes that the kernel has not taken yet.</summary>
    public int Unsent => _unsentBytes;

    /// <summary>Gets or sets the action that runs when <see cref="Unsent"/> has become 0.</summary>
    public Action? Drained { get; set; }

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw NotSupported();

    public override long Position
    {
        get => throw NotSupported();
        set => throw NotSupported();
    }

    /// <summary>Moves the stream to the poller for open links, and runs the reader there.</summary>
    /// <returns>False if the stream is closed, or the other side has not read the handshake.</returns>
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
            // Each read waits for its turn, so a fast sender does not delay the other sockets. TLS waits with an empty buffer.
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
                return error == SocketError.Success ? count : throw new IOException(new SocketException((int)error).Message);
            }
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <summary>Sends bytes. Only the reader learns of an error.</summary>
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

    private static NotSupportedException NotSupported() => new("a link is read asynchronously, and has no position");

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
                    // Do not wait for the data that the other machine cannot receive.
                    _socket.Close(0);
                }

                _poller.Close(_socket);
            });
        }
    }

    // Call this with the lock. After an error, all bytes count as sent: the reader then fails, too.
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
                int count = Send(first.AsSpan(_sentOfFirst));
                _sentOfFirst += count;
                _unsentBytes -= count;
                if (_sentOfFirst < first.Length)
                {
                    return false;
                }

                _unsent.Dequeue();
                _sentOfFirst = 0;
            }

            return true;
        }
    }
}

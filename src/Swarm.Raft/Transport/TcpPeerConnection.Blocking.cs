// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;

namespace Swarm.Raft;

/// <summary>
/// Blocking I/O for handshakes and Raft messages, which must not depend on the thread pool. To interrupt a call, close the socket.
/// </summary>
/// <remarks>
/// TCP takes too long to notice a black hole, and never notices one behind a proxy. So the sender of messages also sends empty frames as
/// pings, and the receiver sends receipts for as long as data arrives, even in the middle of a large frame.
/// </remarks>
internal sealed partial class TcpPeerConnection
{
    /// <summary>The size of a write that does not block on a writable socket: the 2 KiB that macOS guarantees, less overhead.</summary>
    internal const int SmallWriteBytes = 1900;

    internal static readonly TimeSpan PingInterval = TimeSpan.FromMilliseconds(250);

    private const int SliceBytes = 32 * 1024;
    private CancellationTokenRegistration _closeOnStop;
    private TimeSpan? _maxSilence;
    private int _silentChecks;
    private long _lastCheck;
    private long? _lastReceipt;

    /// <summary>Gets whether <see cref="FlushSmall"/> would return without blocking.</summary>
    internal bool IsWritable => _socket.Poll(0, SelectMode.SelectWrite);

    /// <summary>Connects to another member, allowing the timeout for each of its IP addresses. The token closes the connection.</summary>
    internal static TcpPeerConnection Open(
        TcpRaftTransportOptions options,
        string address,
        Hello hello,
        TimeSpan timeout,
        CancellationToken stop
    )
    {
        EndPoint to = MemberAddress.Parse(address);
        if (to is not DnsEndPoint name)
        {
            return Connect(options, to, hello, timeout, stop);
        }

        IPAddress[] candidates = options.Resolve(name.Host);
        for (int i = 0; i < candidates.Length; i++)
        {
            try
            {
                return Connect(options, new IPEndPoint(candidates[i], name.Port), hello, timeout, stop);
            }
            catch (SocketException) when (i < candidates.Length - 1)
            {
                // Try the next address.
            }
        }

        throw new SocketException((int)SocketError.HostNotFound);
    }

    /// <summary>Accepts a connection. The caller reads the hello and responds to it.</summary>
    internal static TcpPeerConnection Accept(TcpRaftTransportOptions options, Socket socket)
    {
        Configure(socket, options.Timeout);

        // Frees the thread of an abandoned connection. These timeouts do not apply to async calls.
        socket.ReceiveTimeout = socket.SendTimeout = (int)(options.Timeout + (4 * PingInterval)).TotalMilliseconds;
        Stream stream = new NetworkStream(socket, ownsSocket: true);
        return new TcpPeerConnection(socket, options.Certificate is { } own ? PeerTls.Accept(stream, own, options.CaCertificate!) : stream);
    }

    /// <summary>Makes <see cref="Flush"/> fail once the other member has sent no receipt for the given time.</summary>
    internal void ExpectReceipts(TimeSpan maxSilence)
    {
        _maxSilence = maxSilence;
        _lastCheck = TimeProvider.System.GetTimestamp();
        _socket.SendTimeout = (int)maxSilence.TotalMilliseconds;
    }

    /// <summary>Lets <see cref="Read"/> wait indefinitely. TCP keepalive still detects a peer that has vanished.</summary>
    internal void AllowIdling() => _socket.ReceiveTimeout = 0;

    /// <summary>Makes <see cref="Read"/> send receipts.</summary>
    internal void SendReceipts() => _lastReceipt = 0;

    /// <summary>Sends all buffered frames.</summary>
    internal void Flush()
    {
        for (int sent = 0; sent < BufferedBytes; sent += SliceBytes)
        {
            do
            {
                CheckReceipts();
            } while (_maxSilence is not null && !_socket.Poll(PingInterval, SelectMode.SelectWrite));

            _stream.Write(_output.WrittenSpan.Slice(sent, Math.Min(SliceBytes, BufferedBytes - sent)));
        }

        ResetOutput();
    }

    /// <summary>Sends up to <see cref="SmallWriteBytes"/> in one system call.</summary>
    internal void FlushSmall()
    {
        _stream.Write(_output.WrittenSpan);
        ResetOutput();
    }

    /// <summary>Reads a frame. The buffer grows as data arrives, so a large length prefix alone allocates little.</summary>
    internal byte[] Read(int max)
    {
        Fill(_length);
        uint length = DecodeLength(max);
        byte[] frame = [];
        while (frame.Length < length)
        {
            int read = frame.Length;
            Array.Resize(ref frame, (int)Math.Min(length, Math.Max(FirstReadBytes, 4L * read)));
            Fill(frame.AsSpan(read));
        }

        return frame;
    }

    private static TcpPeerConnection Connect(
        TcpRaftTransportOptions options,
        EndPoint to,
        Hello hello,
        TimeSpan timeout,
        CancellationToken stop
    )
    {
        long started = TimeProvider.System.GetTimestamp();
        var socket = new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        CancellationTokenRegistration closeOnStop = stop.Register(socket.Dispose);
        try
        {
            // A nonblocking connect would need no timer, but .NET on Unix would then route blocking calls through its async engine.
            using var deadline = new DedicatedTimer("raft-connect", socket.Dispose, timeout, Timeout.InfiniteTimeSpan);
            Configure(socket, options.Timeout);
            socket.Connect(to);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            stream = options.Certificate is { } own ? PeerTls.Connect(stream, own, options.CaCertificate!) : stream;
            var connection = new TcpPeerConnection(socket, stream) { _closeOnStop = closeOnStop };
            connection.Write(hello.Encode());
            connection.Flush();
            ThrowIfRejected(connection.Read(Hello.MaxBytes));
            return connection;
        }
        catch
        {
            closeOnStop.Dispose();
            socket.Dispose();
            if (TimeProvider.System.GetElapsedTime(started) >= timeout)
            {
                throw new SocketException((int)SocketError.TimedOut, $"no response within {timeout.TotalSeconds} s");
            }

            throw;
        }
    }

    private void Fill(Span<byte> buffer)
    {
        while (!buffer.IsEmpty)
        {
            buffer = buffer[_input.ReadAtLeast(buffer, 1)..];
            if (_lastReceipt is { } last && TimeProvider.System.GetElapsedTime(last) >= PingInterval / 2)
            {
                _lastReceipt = TimeProvider.System.GetTimestamp();
                _stream.WriteByte(0);
            }
        }
    }

    private void CheckReceipts()
    {
        if (_maxSilence is not { } max || TimeProvider.System.GetElapsedTime(_lastCheck) < PingInterval * 0.9)
        {
            return;
        }

        // Count checks instead of elapsed time, so that a pause of this process is not blamed on the connection.
        _lastCheck = TimeProvider.System.GetTimestamp();
        if (_socket.Poll(0, SelectMode.SelectRead))
        {
            // Only their arrival matters. Reading receipts through TLS could block on a partial record.
            Span<byte> receipts = stackalloc byte[1024];
            _silentChecks = _socket.Receive(receipts) > 0 ? 0 : throw new IOException("the other member closed the connection");
        }
        else if (++_silentChecks * PingInterval >= max)
        {
            throw new IOException("the other member stopped acknowledging messages");
        }
    }
}

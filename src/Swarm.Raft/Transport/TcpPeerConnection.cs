// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Unix.Internal;

namespace Swarm.Raft;

/// <summary>
/// A connection between two members. Frames have a 4-byte little-endian length prefix. The first is a <see cref="Hello"/>, which the peer
/// answers with an empty frame or a rejection reason. Not thread-safe.
/// </summary>
internal sealed partial class TcpPeerConnection : IDisposable
{
    private const int FirstReadBytes = 64 * 1024;
    private const int MaxKeptBytes = 4 * 1024 * 1024;
    private readonly Socket _socket;
    private readonly Stream _stream;
    private readonly BufferedStream _input;
    private readonly byte[] _length = new byte[4];
    private ArrayBufferWriter<byte> _output = new();

    private TcpPeerConnection(Socket socket, Stream stream)
    {
        _socket = socket;
        _stream = stream;
        _input = new BufferedStream(stream, FirstReadBytes);
    }

    /// <summary>Gets the number of bytes buffered for <see cref="FlushAsync"/>.</summary>
    internal int BufferedBytes => _output.WrittenCount;

    /// <summary>Gets whether the peer has closed this idle connection.</summary>
    internal bool IsClosed => _socket.Poll(0, SelectMode.SelectRead);

    /// <summary>Connects to another member and performs the handshake.</summary>
    /// <exception cref="IOException">The peer rejected the connection. Socket and TLS exceptions can also be thrown.</exception>
    internal static async Task<TcpPeerConnection> OpenAsync(
        TcpRaftTransportOptions options,
        string address,
        Hello hello,
        CancellationToken stop
    )
    {
        EndPoint to = MemberAddress.Parse(address);
        var socket =
            to is IPEndPoint
                ? new Socket(to.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
                : new Socket(SocketType.Stream, ProtocolType.Tcp);
        try
        {
            Configure(socket, options.Timeout);
            await socket.ConnectAsync(to, stop);
            Stream stream = new NetworkStream(socket, ownsSocket: true);
            stream = options.Certificate is { } own ? await PeerTls.ConnectAsync(stream, own, options.CaCertificate!, stop) : stream;
            var connection = new TcpPeerConnection(socket, stream);
            connection.Write(hello.Encode());
            await connection.FlushAsync(stop);
            ThrowIfRejected(await connection.ReadAsync(Hello.MaxBytes, stop));
            return connection;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <summary>Buffers a frame until <see cref="FlushAsync"/> is called.</summary>
    internal void Write(ReadOnlySpan<byte> frame)
    {
        BinaryPrimitives.WriteInt32LittleEndian(_output.GetSpan(4), frame.Length);
        _output.Advance(4);
        _output.Write(frame);
    }

    /// <summary>Encodes and buffers a message.</summary>
    internal void Write(in RaftMessage message)
    {
        BinaryPrimitives.WriteInt32LittleEndian(_output.GetSpan(4), (int)RaftMessageCodec.GetSize(message));
        _output.Advance(4);
        RaftMessageCodec.Encode(message, _output);
    }

    /// <summary>Sends all buffered frames.</summary>
    internal async Task FlushAsync(CancellationToken stop)
    {
        await _stream.WriteAsync(_output.WrittenMemory, stop);
        await _stream.FlushAsync(stop);
        ResetOutput();
    }

    /// <summary>Reads a frame. The buffer grows as data arrives, so a large length prefix alone allocates little.</summary>
    /// <exception cref="FormatException">The frame is larger than allowed.</exception>
    internal async Task<byte[]> ReadAsync(int max, CancellationToken stop)
    {
        await _input.ReadExactlyAsync(_length, stop);
        uint length = DecodeLength(max);
        byte[] frame = length == 0 ? [] : new byte[Math.Min(length, FirstReadBytes)];
        int read = 0;
        while (read < length)
        {
            await _input.ReadExactlyAsync(frame.AsMemory(read), stop);
            read = frame.Length;
            if (read < length)
            {
                Array.Resize(ref frame, (int)Math.Min(length, 4L * read));
            }
        }

        return frame;
    }

    public void Dispose()
    {
        _closeOnStop.Dispose();
        _stream.Dispose();
        _socket.Dispose();
    }

    private static void ThrowIfRejected(byte[] response)
    {
        string reason = Encoding.UTF8.GetString(response);
        if (reason == Hello.Starting)
        {
            throw new IOException("it is still starting. Its log says what it is waiting for");
        }

        if (reason.Length > 0)
        {
            throw new ConnectionRejectedException(reason);
        }
    }

    private uint DecodeLength(int max)
    {
        uint length = BinaryPrimitives.ReadUInt32LittleEndian(_length);
        return length <= max
            ? length
            : throw new FormatException(
                $"A frame of {length} bytes exceeds the limit of {max} bytes. Use the same options and version on all members."
            );
    }

    private void ResetOutput()
    {
        if (_output.Capacity > MaxKeptBytes)
        {
            _output = new ArrayBufferWriter<byte>();
        }
        else
        {
            _output.ResetWrittenCount();
        }
    }

    /// <summary>Disables Nagle's algorithm, and sets keepalive and retransmission limits to detect dead peers.</summary>
    private static void Configure(Socket socket, TimeSpan timeout)
    {
        socket.NoDelay = true;
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        int seconds = Math.Max(1, (int)timeout.TotalSeconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, seconds);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, Math.Max(1, seconds / 3));
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        Connections.LimitRetransmissions(socket, timeout);
    }
}

/// <summary>The peer read the handshake and refused it, for example because it belongs to another group.</summary>
#pragma warning disable CA1032, RCS1194 // It is created in one place.
internal sealed class ConnectionRejectedException(string reason) : IOException($"it rejected the connection: {reason}");
#pragma warning restore CA1032, RCS1194

// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Unix.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Notices that the machine at the other end of a TCP connection has become unreachable. Thread-safe.</summary>
/// <remarks>
/// The socket option TCP_USER_TIMEOUT is not suitable. It also closes connections to a program that reads nothing for this time. So this
/// class reads the state of the connection from the kernel. Windows and macOS have an option that limits only retransmissions.
/// </remarks>
internal sealed class TcpMonitor : IDisposable
{
    private const int TcpLevel = 6;
    private const int TcpInfo = 11;

    private readonly Socket _socket;
    private readonly Action _onUnreachable;
    private readonly UnreachablePeerDetector _detector;
    private readonly ITimer? _timer;
    private readonly TimeSpan _interval;
    private bool _isWatching;
    private bool _hasWritten;

    public TcpMonitor(Socket socket, TimeSpan timeout, TimeProvider time, Action onUnreachable)
    {
        _socket = socket;
        _onUnreachable = onUnreachable;
        _detector = new UnreachablePeerDetector(timeout);

        // An idle connection sends nothing that the other machine could acknowledge.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 30);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, 5);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveRetryCount, 3);
        if (OperatingSystem.IsLinux())
        {
            _interval = timeout / 5;
            _timer = time.CreateTimer(static s => ((TcpMonitor)s!).Check(), this, Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
        }
        else
        {
            Connections.LimitRetransmissions(socket, timeout);
        }
    }

    public void Dispose() => _timer?.Dispose();

    // The timer runs only while the other machine has something to acknowledge. The kernel itself checks an idle connection.
    public void OnWrite()
    {
        lock (_detector)
        {
            _hasWritten = true;
            if (!_isWatching)
            {
                _isWatching = true;
                _timer?.Change(_interval, _interval);
            }
        }
    }

    private void Check()
    {
        // The offsets belong to struct tcp_info of Linux: tcpi_retransmits, tcpi_probes, tcpi_last_data_sent, tcpi_last_ack_recv,
        // tcpi_unacked and tcpi_notsent_bytes. Kernels before 4.6 do not have the last one.
        Span<byte> info = stackalloc byte[148];
        try
        {
            if (_socket.GetRawSocketOption(TcpLevel, TcpInfo, info) < 60)
            {
                return;
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended.
            _timer!.Dispose();
            return;
        }

        var state = new TcpState(
            info[2],
            info[3],
            TimeSpan.FromMilliseconds(BitConverter.ToUInt32(info[44..])),
            TimeSpan.FromMilliseconds(BitConverter.ToUInt32(info[56..]))
        );
        bool hasPendingData = BitConverter.ToUInt32(info[24..]) > 0 || BitConverter.ToUInt32(info[144..]) > 0;
        lock (_detector)
        {
            if (!hasPendingData && !_hasWritten)
            {
                _isWatching = false;
                _timer!.Change(Timeout.InfiniteTimeSpan, Timeout.InfiniteTimeSpan);
            }

            _hasWritten = false;
            if (!_detector.Step(state, TimeSpan.FromMilliseconds(Environment.TickCount64)))
            {
                return;
            }
        }

        _onUnreachable();
    }
}

/// <summary>
/// Decides when the machine at the other end of a TCP connection is unreachable: it acknowledges nothing for some time, although the kernel
/// repeats its packets. A program that does not read is no reason, because the kernel of its machine still responds. Not thread-safe.
/// </summary>
/// <param name="timeout">The time without a response after which the machine is unreachable.</param>
internal sealed class UnreachablePeerDetector(TimeSpan timeout)
{
    private TimeSpan? _unansweredSince;

    /// <summary>Processes the state of the connection. Call this method several times within the timeout.</summary>
    /// <returns>True if the machine is unreachable.</returns>
    public bool Step(TcpState state, TimeSpan now)
    {
        if (!state.IsUnanswered)
        {
            _unansweredSince = null;
            return false;
        }

        if (_unansweredSince is not { } start || now - state.SinceResponse > start)
        {
            _unansweredSince = now;
            return false;
        }

        return now - start >= timeout;
    }
}

/// <summary>The state of a TCP connection, as the kernel reports it.</summary>
/// <param name="Repeats">The number of times that the oldest packet was sent again.</param>
/// <param name="Probes">The number of probes without a response.</param>
/// <param name="SinceSent">The time since data was sent.</param>
/// <param name="SinceResponse">The time since the other machine acknowledged anything.</param>
internal readonly record struct TcpState(int Repeats, int Probes, TimeSpan SinceSent, TimeSpan SinceResponse)
{
    /// <summary>
    /// Gets whether the other machine has not responded to the last packet. If it responds that its buffer is full, the kernel continues to
    /// repeat the packet at growing intervals. So the number of repeats alone does not show an interruption.
    /// </summary>
    public bool IsUnanswered => Probes > 0 || (Repeats > 0 && SinceSent < SinceResponse);
}

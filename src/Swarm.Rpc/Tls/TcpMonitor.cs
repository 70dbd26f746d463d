// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Unix.Internal;

namespace Swarm.Rpc.Internal;

/// <summary>Detects when a TCP peer becomes unreachable. Thread-safe.</summary>
/// <remarks>
/// On Linux, this polls the kernel's connection state, because TCP_USER_TIMEOUT would also disconnect a peer that has merely stopped
/// reading. Windows and macOS have a socket option that limits only retransmissions.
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

        // Without keep-alives, an idle connection gives the peer nothing to acknowledge.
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

    /// <summary>Checks whether either side has closed a connection, even if data is still unread. Only Linux reports the peer's side.</summary>
    public static bool IsClosed(Socket socket)
    {
        const byte Established = 1;
        Span<byte> state = [Established];
        try
        {
            if (OperatingSystem.IsLinux())
            {
                socket.GetRawSocketOption(TcpLevel, TcpInfo, state);
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // Some sandboxed kernels lack this option, which says nothing about the connection.
        }

        return socket.SafeHandle.IsClosed || state[0] != Established;
    }

    public void Dispose() => _timer?.Dispose();

    // The timer runs only while data is unacknowledged. TCP keep-alive covers idle connections.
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
        // The offsets below are into Linux's struct tcp_info: tcpi_retransmits, tcpi_probes, tcpi_last_data_sent, tcpi_last_ack_recv,
        // tcpi_unacked and tcpi_notsent_bytes. The last requires kernel 4.6.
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
            // The connection is closed.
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
/// Declares a TCP peer unreachable when retransmissions go unacknowledged for too long. A process that has merely stopped reading does not
/// count, because its kernel still responds. Not thread-safe.
/// </summary>
/// <param name="timeout">How long the peer can stay silent before it is considered unreachable.</param>
internal sealed class UnreachablePeerDetector(TimeSpan timeout)
{
    private TimeSpan? _unansweredSince;

    /// <summary>Processes a sample of the connection state. Call this several times per timeout period.</summary>
    /// <returns>True if the peer is unreachable.</returns>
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
/// <param name="Retransmits">The number of times the oldest packet has been retransmitted.</param>
/// <param name="Probes">The number of unanswered probes.</param>
/// <param name="SinceSent">The time since data was last sent.</param>
/// <param name="SinceResponse">The time since the peer's last acknowledgment.</param>
internal readonly record struct TcpState(int Retransmits, int Probes, TimeSpan SinceSent, TimeSpan SinceResponse)
{
    /// <summary>
    /// Gets whether the last packet is unanswered. The retransmission count alone does not indicate an outage, because the kernel also
    /// retransmits when the peer reports a full buffer.
    /// </summary>
    public bool IsUnanswered => Probes > 0 || (Retransmits > 0 && SinceSent < SinceResponse);
}

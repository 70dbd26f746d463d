// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;

namespace Swarm.Raft;

/// <summary>
/// Sends messages to one member from a bounded queue, with a dedicated thread and one connection at a time. Undeliverable messages are
/// dropped and reported to the node, which resends the important ones. Thread-safe.
/// </summary>
internal sealed class TcpPeerLink(TcpRaftTransport owner, ulong id)
{
    private const int BatchBytes = 256 * 1024;
    private const int MaxQueued = 4096;
    private const int MaxDelays = 20;
    private const int MaxTimeoutFactor = 3;
    private readonly Channel<RaftMessage> _queue = Channel.CreateBounded<RaftMessage>(MaxQueued);
    private readonly object _signal = new();

    // Guards the connection, and keeps messages in order between the queue and the socket.
    private readonly Lock _sending = new();
    private TcpPeerConnection? _connection;
    private long _failedSince;
    private bool _isReported;
    private volatile bool _failed;
    private volatile bool _mustReconnect;
    private volatile bool _isCompleted;

    /// <summary>Gets whether the last connection attempt failed.</summary>
    internal bool HasFailed => _failed;

    private bool HasMessages => _queue.Reader.Count > 0;

    /// <summary>Queues a message for <see cref="Flush"/>. Returns false if the queue is full or closed.</summary>
    internal bool TryAdd(in RaftMessage message) => !_isCompleted && _queue.Writer.TryWrite(message);

    /// <summary>Sends the queued messages without blocking. Small ones go out on the calling thread, to save a context switch.</summary>
    internal void Flush()
    {
        if (_sending.TryEnter())
        {
            try
            {
                SendSmallMessages();
            }
            catch (Exception e) when (TcpRaftTransport.IsConnectionError(e))
            {
                // The link's thread reconnects at the next message or ping.
                _connection = null;
            }
            finally
            {
                _sending.Exit();
            }
        }

        if (HasMessages)
        {
            Wake();
        }
    }

    /// <summary>Makes <see cref="Run"/> return once the queued messages are sent.</summary>
    internal void Complete()
    {
        _isCompleted = true;
        Wake();
    }

    /// <summary>Replaces the current connection at the next message or ping.</summary>
    internal void Reconnect() => _mustReconnect = true;

    internal void Run(CancellationToken stop)
    {
        using CancellationTokenRegistration stopping = stop.Register(Complete);
        int failures = 0;

        // A failed link retries even with nothing to send. Otherwise, it would report a recovered member as unreachable forever.
        while (Wait(_failed ? TimeSpan.Zero : Timeout.InfiniteTimeSpan) && !stop.IsCancellationRequested)
        {
            bool isOpen = false;
            try
            {
                long started = TimeProvider.System.GetTimestamp();
                TimeSpan timeout = owner.MaxSilence * Math.Min(failures + 1, MaxTimeoutFactor);
                using TcpPeerConnection connection = owner.Connect(id, ConnectionKind.Messages, timeout, stop);
                isOpen = true;
                _mustReconnect = false;
                _failed = false;
                _isReported = false;
                failures = 0;

                // The handshake time allows for the latency of a slow link.
                connection.ExpectReceipts(owner.MaxSilence + TimeProvider.System.GetElapsedTime(started));
                SendAll(connection);

                // Closing with unread receipts resets the connection, so give the last messages time to arrive.
                stop.WaitHandle.WaitOne(TcpPeerConnection.PingInterval);
            }
            catch (Exception e)
            {
                // Any error is retried: if this thread exited, the member would be cut off for good.
                stop.ThrowIfCancellationRequested();
                while (_queue.Reader.TryRead(out _))
                {
                    // These messages are lost.
                }

                owner.Node.ReportUnreachable(id);

                // A dropped connection is simply replaced.
                if (!isOpen || !TcpRaftTransport.IsConnectionError(e))
                {
                    OnFailed(e);
                }

                if (!isOpen && failures > 0)
                {
                    owner.Reconnect(id);
                }

                failures = Math.Min(failures + 1, MaxDelays);
                stop.WaitHandle.WaitOne(failures * TcpRaftTransport.RetryDelay);
            }
        }
    }

    /// <summary>Reports consecutive failures once. A member that is only starting or restarting gets time to come up.</summary>
    private void OnFailed(Exception error)
    {
        if (!_failed)
        {
            _failedSince = TimeProvider.System.GetTimestamp();
            _failed = true;
        }

        bool mayRecover = TcpRaftTransport.IsConnectionError(error) && !TcpRaftTransport.IsMisconfiguration(error.InnerException);
        if (!_isReported && (!mayRecover || TimeProvider.System.GetElapsedTime(_failedSince) >= owner.Options.Timeout))
        {
            _isReported = true;
            owner.Report($"Member {id} cannot be reached: {error.Message}");
        }
    }

    private void Wake()
    {
        lock (_signal)
        {
            Monitor.Pulse(_signal);
        }
    }

    /// <summary>Waits for a message or the timeout. Returns false once the link is completed and drained.</summary>
    private bool Wait(TimeSpan timeout)
    {
        lock (_signal)
        {
            if (!HasMessages && !_isCompleted)
            {
                Monitor.Wait(_signal, timeout);
            }

            return !_isCompleted || HasMessages;
        }
    }

    private void SendSmallMessages()
    {
        if (_connection is not { } connection || !IsNextSmall(connection) || !connection.IsWritable)
        {
            return;
        }

        while (IsNextSmall(connection) && _queue.Reader.TryRead(out RaftMessage message))
        {
            connection.Write(message);
        }

        connection.FlushSmall();
    }

    private bool IsNextSmall(TcpPeerConnection connection) =>
        _queue.Reader.TryPeek(out RaftMessage next)
        && connection.BufferedBytes + RaftMessageCodec.GetSize(next) <= TcpPeerConnection.SmallWriteBytes;

    private void SendAll(TcpPeerConnection connection)
    {
        lock (_sending)
        {
            _connection = connection;
        }

        while (Wait(TcpPeerConnection.PingInterval))
        {
            lock (_sending)
            {
                if (_connection is null || _mustReconnect)
                {
                    throw new IOException("the connection was lost");
                }

                // If this batch fails halfway, no other thread may write after it.
                _connection = null;
                SendBatch(connection);
                _connection = connection;
            }
        }

        lock (_sending)
        {
            _connection = null;
        }
    }

    private void SendBatch(TcpPeerConnection connection)
    {
        while (connection.BufferedBytes < BatchBytes && _queue.Reader.TryRead(out RaftMessage message))
        {
            long size = RaftMessageCodec.GetSize(message);
            if (size > owner.Options.MaxMessageBytes)
            {
                owner.Report(
                    $"A message of {size} bytes for member {id} was dropped. Propose smaller entries, or increase "
                        + $"{nameof(TcpRaftTransportOptions)}.{nameof(TcpRaftTransportOptions.MaxMessageBytes)} on all members."
                );
                owner.Node.ReportUnreachable(id);
                continue;
            }

            connection.Write(message);
        }

        if (connection.BufferedBytes == 0)
        {
            // A ping.
            connection.Write([]);
        }

        connection.Flush();
    }
}

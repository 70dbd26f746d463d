// SPDX-License-Identifier: Apache-2.0
using System.Threading.Channels;

namespace Swarm.Raft;

/// <summary>
/// Sends messages to one member, with a limited queue and one connection at a time. Messages that cannot be sent are dropped and reported
/// to the node, which sends the important ones again.
/// </summary>
internal sealed class TcpPeerLink(TcpRaftTransport owner, ulong id)
{
    private const int BatchBytes = 256 * 1024;
    private const int MaxQueued = 4096;
    private const int MaxDelays = 20;
    private readonly Channel<RaftMessage> _queue = Channel.CreateBounded<RaftMessage>(
        new BoundedChannelOptions(MaxQueued) { SingleReader = true }
    );
    private volatile bool _failed;

    /// <summary>Returns true if the last attempt to connect failed. Thread-safe.</summary>
    internal bool HasFailed => _failed;

    /// <summary>Adds a message to the queue. Never waits. Returns false if the queue is full or closed. Thread-safe.</summary>
    internal bool TryAdd(in RaftMessage message) => _queue.Writer.TryWrite(message);

    /// <summary>Sends the waiting messages, then ends <see cref="RunAsync"/>. Thread-safe.</summary>
    internal void Complete() => _queue.Writer.TryComplete();

    internal async Task RunAsync(CancellationToken stop)
    {
        int failures = 0;
        while (await _queue.Reader.WaitToReadAsync(stop))
        {
            bool isOpen = false;
            try
            {
                using TcpPeerConnection connection = await owner.OpenAsync(id, ConnectionKind.Messages, stop);
                isOpen = true;
                _failed = false;
                failures = 0;
                await SendAllAsync(connection, stop);
            }
            catch (Exception e) when (TcpRaftTransport.IsConnectionError(e) && !stop.IsCancellationRequested)
            {
                while (_queue.Reader.TryRead(out _))
                {
                    // These messages are lost.
                }

                owner.Node.ReportUnreachable(id);
                if (!isOpen && !_failed)
                {
                    // Report only the first of several failures in a row. A connection that ends is replaced, so it is not reported.
                    _failed = true;
                    owner.Report($"Member {id} cannot be reached: {e.Message}");
                }

                failures = Math.Min(failures + 1, MaxDelays);
                await Task.Delay(failures * TcpRaftTransport.RetryDelay, TimeProvider.System, stop);
            }
        }
    }

    private async Task SendAllAsync(TcpPeerConnection connection, CancellationToken stop)
    {
        while (await _queue.Reader.WaitToReadAsync(stop))
        {
            // Send the waiting messages together.
            while (connection.Waiting < BatchBytes && _queue.Reader.TryRead(out RaftMessage message))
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

            await connection.FlushAsync(stop);
        }
    }
}

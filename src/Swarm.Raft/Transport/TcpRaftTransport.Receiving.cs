// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;

namespace Swarm.Raft;

/// <summary>Accepts connections from other members.</summary>
public sealed partial class TcpRaftTransport
{
    private readonly Dictionary<ulong, string> _rejections = [];
    private readonly List<Socket> _handshakes = [];
    private int _connections;

    /// <summary>Gets the number of accepted connections that are still being served.</summary>
    internal int InboundConnections => Volatile.Read(ref _connections);

    private void StartAccepting(Socket listener)
    {
        if (!TryStartThread("accept", stop => Accept(listener, stop)))
        {
            listener.Dispose();
        }
    }

    /// <summary>Accepts connections until the listener is closed.</summary>
    private void Accept(Socket listener, CancellationToken stop)
    {
        using CancellationTokenRegistration stopping = stop.Register(listener.Dispose);
        while (true)
        {
            try
            {
                Socket caller = listener.Accept();
                int count = Interlocked.Increment(ref _connections);

                // An evicted connection counts until its thread exits, so the second limit bounds the threads during a flood.
                bool hasRoom = count <= MaxConnections || (count <= 2 * MaxConnections && TryEvictHandshake());
                lock (_gate)
                {
                    _handshakes.Add(caller);
                }

                if (!hasRoom || !TryStartOnThread("receive", token => ServeAsync(caller, token)))
                {
                    EndHandshake(caller);
                    Interlocked.Decrement(ref _connections);
                    caller.Dispose();
                }
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (SocketException e)
            {
                if (e.SocketErrorCode is not (SocketError.Interrupted or SocketError.OperationAborted) && !Volatile.Read(ref _disposed))
                {
                    // For example, the process has too many open files. Other connections may close soon.
                    Report($"Failed to accept a connection from another member: {e.Message}");
                }

                stop.WaitHandle.WaitOne(RetryDelay);
            }
        }
    }

    /// <summary>Closes the oldest unfinished handshake, so that silent connections cannot lock members out.</summary>
    private bool TryEvictHandshake()
    {
        Socket oldest;
        lock (_gate)
        {
            if (_handshakes.Count == 0)
            {
                return false;
            }

            oldest = _handshakes[0];
            _handshakes.RemoveAt(0);
        }

        oldest.Dispose();
        return true;
    }

    private void EndHandshake(Socket caller)
    {
        lock (_gate)
        {
            _handshakes.Remove(caller);
        }
    }

    /// <summary>Starts on a dedicated thread. Only snapshot and report connections leave it, after the handshake.</summary>
    private async Task ServeAsync(Socket caller, CancellationToken stop)
    {
        string from = "An unknown peer";
        Hello? accepted = null;
        try
        {
            EndPoint? address = caller.RemoteEndPoint;
            from = $"A peer at {address}";
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
            limit.CancelAfter(Options.Timeout);
            using CancellationTokenRegistration closing = limit.Token.Register(caller.Dispose);
            using TcpPeerConnection connection = TcpPeerConnection.Accept(Options, caller);
            var hello = Hello.Decode(connection.Read(Hello.MaxBytes));
            EndHandshake(caller);
            from = $"Member {hello.From} at {address}";
            string? rejection = GetRejection(hello);
            connection.Write(Encoding.UTF8.GetBytes(rejection ?? ""));
            connection.Flush();

            // A rejected member can still request reports, which must not cause its rejection to be logged again.
            bool isNews = (rejection is not null || hello.Kind != ConnectionKind.Reports) && RecordRejection(hello.From, rejection);
            if (rejection is null)
            {
                accepted = hello;
                limit.CancelAfter(Timeout.InfiniteTimeSpan);
                await ServeAsync(connection, hello, stop);
            }
            else if (isNews && rejection != Hello.Starting)
            {
                Report($"{from} was rejected: {rejection}");
            }
        }
        catch (Exception e) when (IsConnectionError(e) || e is RaftException)
        {
            // A connection that merely closes is normal: a port probe, or a peer that gave up while this process was paused.
            if (!stop.IsCancellationRequested && IsMisconfiguration(e))
            {
                Report(
                    $"{from} sent invalid data or failed to authenticate. Check that it is a member of group '{Options.Group}' "
                        + $"and has the same TLS settings: {e.Message}"
                );
            }
        }
        finally
        {
            EndHandshake(caller);
            caller.Dispose();
            Interlocked.Decrement(ref _connections);
        }

        if (accepted?.Kind == ConnectionKind.Messages && !stop.IsCancellationRequested)
        {
            CheckLeader(accepted.Value.From, stop);
        }
    }

    private string? GetRejection(in Hello hello)
    {
        if (hello.Group != Options.Group)
        {
            return $"this member belongs to group '{Options.Group}', not '{hello.Group}'";
        }

        if (hello.Address.Length > 0)
        {
            _ = MemberAddress.Parse(hello.Address);
        }

        if (hello.Kind == ConnectionKind.Reports)
        {
            // Anyone may ask for a report, but only a running member of this history can announce a new address that way.
            if (hello.History != 0 && hello.History == Options.History && hello.From != Options.Id && !_addresses().IsRemoved(hello.From))
            {
                RecordAddress(hello);
            }

            return _onReport is null ? "this member does not support reports" : null;
        }

        if (Volatile.Read(ref _node) is null)
        {
            RecordAddress(hello);
            return Hello.Starting;
        }

        if (hello.History != Options.History)
        {
            return DescribeHistories(hello);
        }

        if (hello.To != Options.Id || hello.From == Options.Id || hello.From == 0)
        {
            return $"this is member {Options.Id}, but member {hello.From} expected member {hello.To} at this address";
        }

        if (_addresses().IsRemoved(hello.From))
        {
            return $"member {hello.From} was removed from the group '{Options.Group}'. To add it again, "
                + "use a new ID and an empty directory";
        }

        RecordAddress(hello);
        return null;
    }

    /// <summary>Records a rejection and returns whether the reason is new, so that a retrying member does not flood the log.</summary>
    private bool RecordRejection(ulong member, string? rejection)
    {
        lock (_gate)
        {
            if (rejection is null)
            {
                _rejections.Remove(member);
                return false;
            }

            bool isNews = _rejections.GetValueOrDefault(member) != rejection;
            if (_rejections.Count < MaxConnections || _rejections.ContainsKey(member))
            {
                _rejections[member] = rejection;
            }

            return isNews;
        }
    }

    private void RecordAddress(in Hello hello)
    {
        lock (_gate)
        {
            if (hello.Address.Length > 0 && (_reported.ContainsKey(hello.From) || _reported.Count < MaxConnections))
            {
                _reported[hello.From] = hello.Address;
            }
        }
    }

    private async Task ServeAsync(TcpPeerConnection connection, Hello hello, CancellationToken stop)
    {
        switch (hello.Kind)
        {
            case ConnectionKind.Snapshot:
                await ReceiveSnapshotAsync(connection, stop);
                break;
            case ConnectionKind.Requests:
                ServeRequests(connection, stop);
                break;
            case ConnectionKind.Reports:
                await RespondAsync(connection, _onReport, stop);
                break;
            default:
                connection.SendReceipts();
                while (true)
                {
                    if (connection.Read(Options.MaxMessageBytes) is { Length: > 0 } frame)
                    {
                        Node.Receive(RaftMessageCodec.Decode(frame));
                    }
                }
        }
    }

    /// <summary>
    /// Probes the leader after its connection drops. A closed port means that its process has exited, so the group need not wait for the
    /// election timeout.
    /// </summary>
    private void CheckLeader(ulong id, CancellationToken stop)
    {
        if (id != Node.Leader)
        {
            return;
        }

        try
        {
            using TcpPeerConnection connection = Connect(id, ConnectionKind.Requests, MaxSilence, stop);
        }
        catch (IOException e) when (e.InnerException is SocketException { SocketErrorCode: SocketError.ConnectionRefused })
        {
            Node.ReportLeaderLost(id);
        }
        catch (IOException)
        {
            // This may be only a network failure, with the process still healthy.
        }
    }
}

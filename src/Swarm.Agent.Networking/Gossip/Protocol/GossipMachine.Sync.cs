// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Net;
using Google.Protobuf;
using Swarm.Agent.Networking.Wire;

namespace Swarm.Agent.Networking;

/// <content>Gossips updates and performs full state syncs with other members.</content>
internal sealed partial class GossipMachine
{
    /// <summary>The gossip fan-out: how many random members receive each packet of updates.</summary>
    private const int GossipFanOut = 3;

    /// <summary>The maximum number of members to sync with concurrently.</summary>
    private const int MaxSynchronizations = 8;

    private const int MaxConnections = 32;
    private const int MaxConcurrentSeeds = 5;

    private static readonly TimeSpan StreamTimeout = TimeSpan.FromSeconds(10);

    /// <summary>How long unresponsive members keep receiving gossip, so that they can refute a false suspicion.</summary>
    private static readonly TimeSpan GossipToLostMembersTime = TimeSpan.FromSeconds(30);

    private readonly Dictionary<long, Connection> _connections = [];
    private long _lastConnection;

    private enum ConnectionKind
    {
        Join,
        Exchange,
        Tables,
        Probe,
    }

    private static ReadOnlyMemory<byte> CreateDataStream(byte[] data)
    {
        var output = new ArrayBufferWriter<byte>(data.Length + 32);
        GossipWriter.Write(output, MessageKind.Data);
        GossipWriter.Write(output, ("UserMsgLen", data.Length));
        output.Write(data);
        return output.WrittenMemory;
    }

    private ReadOnlyMemory<byte> CreateExchange(bool isJoin) =>
        new ExchangeMessage([.. _members.ToList()], _database.CreateAttachmentList(), isJoin).ToMessage();

    private void ConnectToProbe(Member member, ReadOnlyMemory<byte> ping) =>
        Connect(
            member.Record.Address,
            new Connection(ConnectionKind.Probe, member.Name),
            ping,
            hasResponse: true,
            _context.Options.ProbeInterval
        );

    private void Connect(Member member, ConnectionKind kind, ReadOnlyMemory<byte> message) =>
        Connect(
            member.Record.Address,
            new Connection(kind, member.Name),
            message,
            hasResponse: kind != ConnectionKind.Tables,
            StreamTimeout
        );

    private void Connect(IPEndPoint to, Connection connection, ReadOnlyMemory<byte> message, bool hasResponse, TimeSpan timeout)
    {
        // Skipping the connection at the limit is safe, because the next sync catches up.
        if (_connections.Count < MaxConnections)
        {
            _connections.Add(++_lastConnection, connection);
            _context.Add(new GossipOutput.Connect(_lastConnection, to, message, hasResponse, timeout));
        }
    }

    /// <summary>
    /// Joins through the entry points, and retries periodically while none of them is a member. This heals partitions that lasted long
    /// enough for the two sides to forget each other.
    /// </summary>
    private void Join()
    {
        bool isAlone = !_members.Reachable.Any();
        TimeSpan interval = _context.Options.JoinInterval * (isAlone ? 1 : RejoinIntervalFactor);
        _nextJoin = _context.Now + _context.Random.AddJitter(interval);
        IPEndPoint[] others = [.. _seeds.Where(e => !e.Equals(_members.Self.Address))];
        if (isAlone || !_members.Reachable.Any(m => others.Contains(m.Record.Address)))
        {
            foreach (IPEndPoint address in _context.Random.Choose(others, isAlone ? MaxConcurrentSeeds : 1))
            {
                Connect(address, new Connection(ConnectionKind.Join, ""), CreateExchange(isJoin: true), hasResponse: true, StreamTimeout);
            }
        }
    }

    private void OnExchanged(Connection connection)
    {
        if (connection.Kind == ConnectionKind.Join)
        {
            Synchronize([.. _database.Networks.Where(static n => !n.Value.IsSynchronized).Select(static n => n.Key)]);
        }
        else if (_members.Find(connection.Member) is { } member && _database.GetCommonNetworks(member.Name) is { Count: > 0 } common)
        {
            // A peer accepts our entries only once it knows our networks, which the exchange just sent.
            Connect(member, ConnectionKind.Tables, CreateDataStream(_database.CreateTableSync(common, request: null)));
        }
    }

    private void SynchronizeAll()
    {
        Synchronize([.. _database.Networks.Keys]);
        if (_database.Networks.Count == 0 && _context.Random.Choose(_members.Reachable, 1) is [var member])
        {
            SynchronizeWith(member);
        }
    }

    /// <summary>Syncs each of the given networks with a random peer, reusing peers that share several networks.</summary>
    private void Synchronize(IReadOnlyList<string> networks)
    {
        var remaining = networks.ToHashSet(StringComparer.Ordinal);
        List<Member> others = _context.Random.Choose(_members.Reachable, int.MaxValue);
        int count = 0;
        foreach (Member member in others)
        {
            if (remaining.Count == 0 || count == MaxSynchronizations)
            {
                return;
            }

            int before = remaining.Count;
            remaining.ExceptWith(_database.GetCommonNetworks(member.Name));
            if (remaining.Count < before)
            {
                SynchronizeWith(member);
                count++;
            }
        }
    }

    private void SynchronizeWith(Member member) => Connect(member, ConnectionKind.Exchange, CreateExchange(isJoin: false));

    private bool HasBroadcasts() =>
        _members.Broadcasts.Count > 0
        || _database.Networks.Values.Any(static n => n.LocalBroadcasts.Count > 0 || n.RelayedBroadcasts.Count > 0);

    private void SendBroadcasts()
    {
        var messages = new List<ReadOnlyMemory<byte>>();
        List<Member> receivers = _context.Random.Choose(
            _members.All.Where(m =>
                m.IsReachable || (m.State != MemberState.Left && m.LostAt is { } lost && _context.Now - lost < GossipToLostMembersTime)
            ),
            GossipFanOut
        );
        if (receivers.Count == 0)
        {
            // Nobody to notify. New members receive the full state anyway.
            _members.Broadcasts.Clear();
        }

        int space = _context.Options.MaxPacketBytes - GossipWriter.CompoundOverhead;
        _members.Broadcasts.Take(messages, ref space, GossipWriter.PartOverhead, _members.All.Count + 1);
        if (messages.Count > 0)
        {
            ReadOnlyMemory<byte> packet = GossipWriter.Join(messages);
            receivers.ForEach(r => _context.Send(r.Record.Address, packet));
        }

        foreach ((string network, NetworkTables tables) in _database.Networks)
        {
            SendBroadcasts(network, tables, messages);
        }
    }

    private void SendBroadcasts(string network, NetworkTables tables, List<ReadOnlyMemory<byte>> messages)
    {
        List<Member> all = [.. _members.Reachable.Where(m => _database.Attachments.Contains(m.Name, network))];
        if (all.Count == 0)
        {
            // Nobody to notify. New members request all entries anyway.
            tables.LocalBroadcasts.Clear();
            tables.RelayedBroadcasts.Clear();
            return;
        }

        messages.Clear();
        int space = _context.Options.MaxPacketBytes - NetworkTables.PacketOverhead;
        tables.LocalBroadcasts.Take(messages, ref space, NetworkTables.EntryOverhead, all.Count + 1);
        tables.RelayedBroadcasts.Take(messages, ref space, NetworkTables.EntryOverhead, all.Count + 1);
        if (messages.Count == 0)
        {
            return;
        }

        var batch = new Batch
        {
            Items = { messages.Select(static m => new Batch.Types.Item { Data = UnsafeByteOperations.UnsafeWrap(m) }) },
        };
        byte[] packet = GossipWriter.CreateData(new Data { Kind = DataKind.Batch, Content = batch.ToByteString() }.ToByteArray());
        foreach (Member receiver in _context.Random.Choose(all, GossipFanOut))
        {
            _context.Send(receiver.Record.Address, packet);
        }
    }

    private sealed record Connection(ConnectionKind Kind, string Member);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Simulation;

/// <summary>The network, which delays, drops, duplicates and reorders messages, and can be partitioned.</summary>
public sealed partial class RaftSimulation
{
    private readonly NetworkState _network;
    private readonly Dictionary<(ulong, ulong), long> _lastArrival = [];

    internal void Send(SimulatedMember sender, RaftMessage message)
    {
        // A leader sends messages before it has persisted any entry of its term, so check the log it was elected with.
        bool leads = message.Type is MessageType.MsgApp or MessageType.MsgHeartbeat or MessageType.MsgSnap;
        if (leads && message.From == sender.Id && _invariants.CheckLeader(sender.Id, message.Term, sender.Shadow))
        {
            sender.Trace($"acts as leader of term {message.Term}");
            CrashNewLeader(sender);
        }

        if (sender.IsSwarmKit && message.Type == MessageType.MsgProp)
        {
            return;
        }

        message = _options.Wrapper?.Sending(sender.Id, message) ?? message;
        if (IsLostOnTheWay(sender.Id, message.To))
        {
            if (Chance(30))
            {
                sender.Node?.ReportUnreachable(message.To);
            }

            return;
        }

        _loop.At(Arrival(sender.Id, message.To), () => Deliver(message));
        if (_network.Duplicates > 0 && Chance(_network.Duplicates))
        {
            _loop.At(Arrival(sender.Id, message.To), () => Deliver(message));
        }
    }

    internal void SendSnapshot(SimulatedMember sender, int life, RaftMessage message, byte[]? content)
    {
        _invariants.CheckLeader(sender.Id, message.Term, sender.Shadow);
        if (content is null || IsLostOnTheWay(sender.Id, message.To))
        {
            _loop.After(Below(Second), () => Report(arrived: false));
            return;
        }

        message = _options.Wrapper?.Sending(sender.Id, message) ?? message;
        _loop.At(Arrival(sender.Id, message.To) + Below(200 * Millisecond), () =>
        {
            bool arrived =
                _members.TryGetValue(message.To, out SimulatedMember? receiver) && receiver.IsUp && Receive(receiver, message, content);
            _loop.After(Below(20 * Millisecond), () => Report(arrived));
        });

        void Report(bool arrived)
        {
            if (sender.Generation == life)
            {
                sender.Node?.ReportSnapshot(message.To, arrived);
            }
        }
    }

    private static bool IsVote(MessageType type) => type is MessageType.MsgVote or MessageType.MsgPreVote;

    private void Deliver(RaftMessage message)
    {
        if (!_members.TryGetValue(message.To, out SimulatedMember? receiver) || receiver.Node is not { } node)
        {
            return;
        }

        if (_mixed && IsVote(message.Type) && !IsHealthy(receiver, message.From))
        {
            return;
        }

        _delivered++;
        _loop.Mix(((ulong)message.Type << 56) ^ (message.From << 48) ^ (message.To << 40) ^ (message.Term << 20) ^ message.Index);
        if (_options.Trace is not null)
        {
            TraceLine(message.To, "receives " + message);
        }

        node.Receive(_options.Wrapper?.Receiving(receiver.Id, message) ?? message);
        foreach (RaftMessage besides in _options.Wrapper?.GetAdditionalMessages(receiver.Id, message) ?? [])
        {
            Send(receiver, besides);
        }
    }

    private bool Receive(SimulatedMember receiver, RaftMessage message, byte[] content)
    {
        _delivered++;
        bool arrived = false;
        receiver.Trace($"receives a snapshot of {message.Snapshot}");
        receiver.Work(() =>
        {
            try
            {
                RaftMessage received = _options.Wrapper?.Receiving(receiver.Id, message) ?? message;
                using RaftIncomingSnapshot incoming = receiver.Node!.BeginSnapshot(received);
                incoming.Write(content.AsSpan(0, content.Length / 2));
                incoming.Write(content.AsSpan(content.Length / 2));
                incoming.Complete();
                arrived = true;
            }
            catch (Exception e) when (e is RaftException || (e is LogIOException && receiver.HasFailingDisk))
            {
                receiver.Trace("rejects a snapshot: " + e.Message);
            }
        });
        return arrived;
    }

    /// <summary>Returns whether a member knows another member and gets a response to its health check.</summary>
    private bool IsHealthy(SimulatedMember member, ulong other) =>
        _members.TryGetValue(other, out SimulatedMember? asked)
        && asked.IsUp
        && asked.StalledUntil <= _loop.Now
        && !_network.Cut.Contains((member.Id, other))
        && !_network.Cut.Contains((other, member.Id))
        && (
            member.Machine!.Members.AllIds().Contains(other)
            || (member.KnownSinceJoin.Contains(other) && !_invariants.Removed.Contains(other))
        );

    private void ReportHealth()
    {
        foreach (SimulatedMember member in _members.Values)
        {
            foreach (ulong other in member.Machine is { } machine ? machine.Members.AllIds() : [])
            {
                if (other != member.Id)
                {
                    member.Node!.ReportHealthy(other, IsHealthy(member, other));
                }
            }
        }

        _loop.After(5 * Second, ReportHealth);
    }

    private bool IsLostOnTheWay(ulong from, ulong to) => _network.Cut.Contains((from, to)) || (_network.Loss > 0 && Chance(_network.Loss));

    private long Arrival(ulong from, ulong to)
    {
        long delay = (_network.Delay / 4) + Below(_network.Delay);
        if (_network.Spikes > 0 && Chance(_network.Spikes))
        {
            delay += Below(_network.MaxSpike);
        }

        long at = _loop.Now + delay;
        if (!_network.Reorders)
        {
            at = Math.Max(at, _lastArrival.GetValueOrDefault((from, to)));
            _lastArrival[(from, to)] = at;
        }

        return at;
    }

    private sealed class NetworkState(long delay)
    {
        internal long Delay { get; } = delay;

        internal HashSet<(ulong, ulong)> Cut { get; } = [];

        /// <summary>The percentage of messages that are lost.</summary>
        internal int Loss { get; set; }

        internal int Duplicates { get; set; }

        internal int Spikes { get; set; }

        internal long MaxSpike { get; set; } = 2 * Second;

        internal bool Reorders { get; set; }
    }

    private void Partition()
    {
        Fault("partition");
        ulong[] ids = [.. _members.Keys];
        ulong[] side = [.. ids.Where(_ => Chance(50))];
        Cut([.. side.SelectMany(a => ids.Except(side).SelectMany(b => new[] { (a, b), (b, a) }))]);
    }

    private void PartitionOneWay()
    {
        Fault("one-way partition");
        ulong[] ids = [.. _members.Keys];
        ulong one = ids[_random.Next(ids.Length)];
        bool outwards = Chance(50);
        Cut([.. ids.Where(id => id != one && Chance(70)).Select(id => outwards ? (one, id) : (id, one))]);
    }

    private void IsolateLeader()
    {
        if (Leader() is { } leader)
        {
            Fault("leader cut off");
            Cut([.. _members.Keys.Where(id => id != leader.Id).SelectMany(id => new[] { (id, leader.Id), (leader.Id, id) })]);
        }
    }

    private void Cut((ulong, ulong)[] links)
    {
        _network.Cut.UnionWith(links);
        _loop.After((200 * Millisecond) + Below((Chance(70) ? 3 : 9) * Second * (_mixed ? 6 : 1)), () => _network.Cut.ExceptWith(links));
    }

    private void LoseMessages()
    {
        Fault("loss");
        _network.Loss = Between(2, 40);
        _loop.After(Below(5 * Second), () => _network.Loss = 0);
    }

    private void Duplicate()
    {
        Fault("duplicates");
        _network.Duplicates = Between(5, 50);
        _loop.After(Below(10 * Second), () => _network.Duplicates = 0);
    }

    private void Spike()
    {
        Fault("delays");
        _network.Spikes = Between(2, 30);
        _network.MaxSpike = Between(20, 4000) * Millisecond;
        _loop.After(Below(8 * Second), () => _network.Spikes = 0);
    }

    private void ReorderOrNot()
    {
        Fault("reordering");
        _network.Reorders = !_network.Reorders;
    }
}

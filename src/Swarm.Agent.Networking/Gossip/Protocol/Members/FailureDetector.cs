// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>Probes peers in round-robin order and performs indirect probes on their behalf (SWIM §3.1). Not thread-safe.</summary>
/// <param name="context">The shared gossip state.</param>
/// <param name="connect">Probes a member over TCP. The response goes to <see cref="OnAck"/>.</param>
internal sealed class FailureDetector(GossipContext context, MemberList members, Action<Member, ReadOnlyMemory<byte>> connect)
{
    /// <summary>The number of members asked to probe indirectly.</summary>
    private const int IndirectProbeCount = 3;

    /// <summary>The maximum number of possibly failed members to probe per round.</summary>
    private const int MaxPriorityProbes = 16;

    private const int MaxRequests = 256;

    /// <summary>The number of rounds between probes of unreachable members.</summary>
    private const int RoundsBetweenLostProbes = 10;

    private readonly SortedDictionary<uint, Probe> _probes = [];
    private readonly SortedDictionary<uint, Request> _requests = [];
    private readonly Queue<string> _probeOrder = new();
    private DateTimeOffset? _nextRound;
    private uint _sequence;
    private int _rounds;

    /// <summary>The time of the next <see cref="OnTimer"/> call.</summary>
    public DateTimeOffset? NextTimer
    {
        get
        {
            DateTimeOffset? next = _nextRound;
            foreach (Probe probe in _probes.Values)
            {
                next = Earlier(next, probe.HasIndirectProbes ? probe.Deadline : probe.IndirectProbeAt);
            }

            foreach (Request request in _requests.Values)
            {
                next = Earlier(next, request.Deadline);
            }

            return next;
        }
    }

    public void Start() => _nextRound = context.Now + context.Random.AddJitter(context.Options.ProbeInterval);

    /// <summary>Runs any scheduled work that is due.</summary>
    public void OnTimer()
    {
        foreach ((uint sequence, Probe probe) in _probes.ToList())
        {
            if (context.Now >= probe.Deadline)
            {
                _probes.Remove(sequence);
                if (context.Now - probe.Deadline < context.Options.ProbeInterval)
                {
                    members.OnProbeFailed(probe.Member);
                }

                // Otherwise this process was suspended, and the response may still be in the socket buffer.
            }
            else if (context.Now >= probe.IndirectProbeAt && !probe.HasIndirectProbes)
            {
                RequestIndirectProbes(sequence, probe);
            }
        }

        foreach ((uint sequence, Request request) in _requests.Where(r => context.Now >= r.Value.Deadline).ToList())
        {
            _requests.Remove(sequence);
            if (request.WantsNack)
            {
                context.Send(request.From, GossipWriter.Create(MessageKind.Nack, ("SeqNo", request.Sequence)));
            }
        }

        if (context.Now >= _nextRound)
        {
            _nextRound = context.Now + context.Options.ProbeInterval;
            RunRound();
        }
    }

    /// <summary>Processes the response to a probe.</summary>
    public void OnAck(uint sequence)
    {
        if (_probes.Remove(sequence, out Probe? probe))
        {
            members.OnResponded(probe.Member);
        }
        else if (_requests.Remove(sequence, out Request? request))
        {
            context.Send(request.From, GossipWriter.Create(MessageKind.Ack, ("SeqNo", request.Sequence), ("Payload", null)));
        }
    }

    /// <summary>Immediately probes an unreachable member that has just contacted us.</summary>
    public void OnContact(string name)
    {
        if (members.Find(name) is { } member && member.LostAt is not null && member.State != MemberState.Left)
        {
            Start(member);
        }
    }

    /// <summary>Handles an incoming ping.</summary>
    /// <returns>The ack, or null if the ping was meant for a previous member at this address.</returns>
    public byte[]? OnPing(MessageBody body) =>
        body.GetText("Node") is { Length: > 0 } name && name != members.Self.Name
            ? null
            : GossipWriter.Create(MessageKind.Ack, ("SeqNo", body.GetNumber("SeqNo")), ("Payload", null));

    /// <summary>
    /// Probes a member on behalf of a peer. Only known members are probed, so this cannot be abused to send packets to arbitrary addresses.
    /// </summary>
    public void OnIndirectPing(MessageBody body, IPEndPoint from)
    {
        if (
            members.Find(body.GetText("Node")) is not { } target
            || !target.Record.Address.Equals(body.GetAddress("Target", "Port"))
            || _requests.Count >= MaxRequests
        )
        {
            return;
        }

        uint sequence = NextSequence();
        _requests[sequence] = new Request(
            body.GetNumber("SeqNo"),
            GetSource(body) ?? from,
            body.GetFlag("Nack"),
            context.Now + context.Options.ProbeTimeout
        );
        context.Send(target.Record.Address, CreatePing(sequence, target));
    }

    /// <summary>Gets the reply address, or null if the message has none.</summary>
    public static IPEndPoint? GetSource(MessageBody body) =>
        body.GetNumber("SourcePort") > 0 ? body.GetAddress("SourceAddr", "SourcePort") : null;

    private static DateTimeOffset Earlier(DateTimeOffset? first, DateTimeOffset second) =>
        first is { } known && known < second ? known : second;

    private uint NextSequence() => ++_sequence;

    private byte[] CreatePing(uint sequence, Member member) =>
        GossipWriter.Create(
            MessageKind.Ping,
            ("SeqNo", sequence),
            ("Node", member.Name),
            ("SourceAddr", members.Self.Address.Address),
            ("SourcePort", members.Self.Address.Port),
            ("SourceNode", members.Self.Name)
        );

    private void RunRound()
    {
        var probed = _probes.Values.Select(static p => p.Member.Name).ToHashSet(StringComparer.Ordinal);
        List<Member> doubtedMembers = members
            .All.Where(m => m.NeedsProbe && m.IsReachable && !probed.Contains(m.Name))
            .Take(MaxPriorityProbes)
            .ToList();
        foreach (Member doubted in doubtedMembers)
        {
            probed.Add(doubted.Name);
            Start(doubted);
        }

        if (GetNext(probed) is { } next)
        {
            Start(next);
        }

        // Occasionally probe an unreachable member so that partitions heal.
        if (
            ++_rounds % RoundsBetweenLostProbes == 0
            && context.Random.Choose(members.All.Where(static m => m.LostAt is not null && m.State != MemberState.Left), 1) is [var lost]
        )
        {
            Start(lost);
        }
    }

    private Member? GetNext(HashSet<string> probed)
    {
        if (_probeOrder.Count == 0)
        {
            foreach (Member member in context.Random.Choose(members.Reachable, int.MaxValue))
            {
                _probeOrder.Enqueue(member.Name);
            }
        }

        while (_probeOrder.TryDequeue(out string? name))
        {
            if (!probed.Contains(name) && members.Find(name) is { IsReachable: true } member)
            {
                return member;
            }
        }

        return null;
    }

    private void Start(Member member)
    {
        uint sequence = NextSequence();
        _probes[sequence] = new Probe(member, context.Now + context.Options.ProbeTimeout, context.Now + context.Options.ProbeInterval);
        byte[] ping = CreatePing(sequence, member);

        // Piggyback the suspicion on the ping so that the member can refute it immediately.
        context.Send(
            member.Record.Address,
            member.State == MemberState.Alive
                ? ping
                : GossipWriter.Join([
                    ping,
                    new FailureReport(member.Record.Incarnation, member.Name, members.Self.Name).ToMessage(MessageKind.Suspect),
                ])
        );
    }

    private void RequestIndirectProbes(uint sequence, Probe probe)
    {
        probe.HasIndirectProbes = true;
        byte[] request = GossipWriter.Create(
            MessageKind.IndirectPing,
            ("SeqNo", sequence),
            ("Target", probe.Member.Record.Address.Address),
            ("Port", probe.Member.Record.Address.Port),
            ("Node", probe.Member.Name),
            ("Nack", false),
            ("SourceAddr", members.Self.Address.Address),
            ("SourcePort", members.Self.Address.Port),
            ("SourceNode", members.Self.Name)
        );
        IEnumerable<Member> candidates = members.Reachable.Where(m => m != probe.Member && m.FailedProbes == 0);
        foreach (Member helper in context.Random.Choose(candidates, IndirectProbeCount))
        {
            context.Send(helper.Record.Address, request);
        }

        connect(probe.Member, CreatePing(sequence, probe.Member));
    }

    private sealed class Probe(Member member, DateTimeOffset indirectProbeAt, DateTimeOffset deadline)
    {
        public Member Member => member;

        public DateTimeOffset IndirectProbeAt => indirectProbeAt;

        public DateTimeOffset Deadline => deadline;

        /// <summary>Whether indirect probes have been requested.</summary>
        public bool HasIndirectProbes { get; set; }
    }

    private sealed record Request(uint Sequence, IPEndPoint From, bool WantsNack, DateTimeOffset Deadline);
}

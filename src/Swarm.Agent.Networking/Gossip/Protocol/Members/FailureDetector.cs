// SPDX-License-Identifier: Apache-2.0
using System.Net;

namespace Swarm.Agent.Networking;

/// <summary>
/// Checks in turn whether the other members respond, and helps them with their checks (SWIM §3.1). Not thread-safe.
/// </summary>
/// <param name="context">The shared objects.</param>
/// <param name="connect">Probes a member over TCP. The response goes to <see cref="OnAck"/>.</param>
internal sealed class FailureDetector(GossipContext context, MemberList members, Action<Member, ReadOnlyMemory<byte>> connect)
{
    /// <summary>The number of members that help with a probe.</summary>
    private const int Helpers = 3;

    /// <summary>The maximum number of doubted members in one turn.</summary>
    private const int MaxDoubted = 16;

    private const int MaxRequests = 256;

    /// <summary>A member that does not respond is probed once in this number of turns.</summary>
    private const int TurnsBetweenLost = 10;

    private readonly SortedDictionary<uint, Probe> _probes = [];
    private readonly SortedDictionary<uint, Request> _requests = [];
    private readonly Queue<string> _turn = new();
    private DateTimeOffset? _nextTurn;
    private uint _sequence;
    private int _turns;

    /// <summary>The time of the next <see cref="OnTimer"/> call.</summary>
    public DateTimeOffset? NextTimer
    {
        get
        {
            DateTimeOffset? next = _nextTurn;
            foreach (Probe probe in _probes.Values)
            {
                next = Earlier(next, probe.HasHelpers ? probe.EndsAt : probe.AskAt);
            }

            foreach (Request request in _requests.Values)
            {
                next = Earlier(next, request.EndsAt);
            }

            return next;
        }
    }

    public void Start() => _nextTurn = context.Now + context.Random.Vary(context.Options.ProbeInterval);

    /// <summary>Runs everything that is due.</summary>
    public void OnTimer()
    {
        foreach ((uint sequence, Probe probe) in _probes.ToList())
        {
            if (context.Now >= probe.EndsAt)
            {
                _probes.Remove(sequence);
                if (context.Now - probe.EndsAt < context.Options.ProbeInterval)
                {
                    members.OnProbeFailed(probe.Member);
                }

                // Otherwise this process was suspended, and the response may still wait in the socket.
            }
            else if (context.Now >= probe.AskAt && !probe.HasHelpers)
            {
                AskHelpers(sequence, probe);
            }
        }

        foreach ((uint sequence, Request request) in _requests.Where(r => context.Now >= r.Value.EndsAt).ToList())
        {
            _requests.Remove(sequence);
            if (request.WantsNack)
            {
                context.Send(request.From, GossipWriter.Create(MessageKind.Nack, ("SeqNo", request.Sequence)));
            }
        }

        if (context.Now >= _nextTurn)
        {
            _nextTurn = context.Now + context.Options.ProbeInterval;
            RunTurn();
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

    /// <summary>Processes a message that a member has sent. If the member was lost, it is probed immediately.</summary>
    public void OnContact(string name)
    {
        if (members.Find(name) is { LostAt: not null, State: not MemberState.Left } member)
        {
            Start(member);
        }
    }

    /// <summary>Processes a probe of this member.</summary>
    /// <returns>The response. Null if the probe is for another member: this one has the same address as an earlier member.</returns>
    public byte[]? OnPing(MessageBody body) =>
        body.GetText("Node") is { Length: > 0 } name && name != members.Self.Name
            ? null
            : GossipWriter.Create(MessageKind.Ack, ("SeqNo", body.GetNumber("SeqNo")), ("Payload", null));

    /// <summary>Probes a member for another member. Only known members are probed, so that nobody can use this member to send packets to any
    /// address.</summary>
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

    /// <summary>Gets the address to which a response must go. Null if the message does not contain it.</summary>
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

    private void RunTurn()
    {
        var probed = _probes.Values.Select(static p => p.Member.Name).ToHashSet(StringComparer.Ordinal);
        List<Member> doubtedMembers = members
            .All.Where(m => m.IsDoubted && m.IsReachable && !probed.Contains(m.Name))
            .Take(MaxDoubted)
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

        // After a partition, both sides find each other again.
        if (
            ++_turns % TurnsBetweenLost == 0
            && context.Random.Choose(members.All.Where(static m => m.LostAt is not null && m.State != MemberState.Left), 1) is [var lost]
        )
        {
            Start(lost);
        }
    }

    private Member? GetNext(HashSet<string> probed)
    {
        if (_turn.Count == 0)
        {
            foreach (Member member in context.Random.Choose(members.Reachable, int.MaxValue))
            {
                _turn.Enqueue(member.Name);
            }
        }

        while (_turn.TryDequeue(out string? name))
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

        // A member that the group suspects learns it at once, so that it can correct it.
        context.Send(
            member.Record.Address,
            member.State == MemberState.Alive
                ? ping
                : GossipWriter.Join([
                    ping,
                    new Accusation(member.Record.Incarnation, member.Name, members.Self.Name).ToMessage(MessageKind.Suspect),
                ])
        );
    }

    private void AskHelpers(uint sequence, Probe probe)
    {
        probe.HasHelpers = true;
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
        foreach (Member helper in context.Random.Choose(members.Reachable.Where(m => m != probe.Member && m.FailedProbes == 0), Helpers))
        {
            context.Send(helper.Record.Address, request);
        }

        connect(probe.Member, CreatePing(sequence, probe.Member));
    }

    private sealed class Probe(Member member, DateTimeOffset askAt, DateTimeOffset endsAt)
    {
        public Member Member => member;

        public DateTimeOffset AskAt => askAt;

        public DateTimeOffset EndsAt => endsAt;

        /// <summary>Whether others help with the probe.</summary>
        public bool HasHelpers { get; set; }
    }

    private sealed record Request(uint Sequence, IPEndPoint From, bool WantsNack, DateTimeOffset EndsAt);
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Agent.Networking;

/// <summary>
/// Tracks group membership. It is more conservative than SWIM, because one false report could cut off a healthy member. A peer is suspected
/// only after several failed probes, and only if other peers responded meanwhile and at least half the group is reachable. Reports that a
/// peer is dead are never originated or relayed, and are trusted only once local probes fail. Not thread-safe.
/// </summary>
internal sealed class MemberList
{
    /// <summary>Larger incarnation jumps are rejected as invalid, since each refutation adds only one.</summary>
    private const uint MaxIncarnationStep = 1_000_000;

    private const int MaxBroadcasts = 10_000;
    private const int SuspicionFactor = 6;

    private readonly GossipContext _context;
    private readonly SortedDictionary<string, Member> _members = new(StringComparer.Ordinal);
    private DateTimeOffset? _lastResponse;

    public MemberList(GossipContext context)
    {
        _context = context;
        Self = new MemberAnnouncement(
            context.Options.Name,
            context.Options.Address,
            1,
            MemberState.Alive,
            MemberAnnouncement.LocalVersions,
            ReadOnlyMemory<byte>.Empty
        );
        Broadcasts = new BroadcastQueue(
            MaxBroadcasts,
            context.Options.MaxPacketBytes - GossipWriter.CompoundOverhead - GossipWriter.PartOverhead
        );
    }

    /// <summary>Called when a member joins or becomes reachable again.</summary>
    public Action<Member> Joined { get; set; } = static _ => { };

    /// <summary>Called when a member is no longer reachable.</summary>
    public Action<Member> Lost { get; set; } = static _ => { };

    /// <summary>Called when peers have declared this member dead and removed its networks and entries.</summary>
    public Action DeclaredDead { get; set; } = static () => { };

    /// <summary>Pending broadcasts about group and network membership, including relayed events.</summary>
    public BroadcastQueue Broadcasts { get; }

    public MemberAnnouncement Self { get; private set; }

    /// <summary>All other members, including departed and unresponsive ones, ordered by name.</summary>
    public IReadOnlyCollection<Member> All => _members.Values;

    public IEnumerable<Member> Reachable => _members.Values.Where(static m => m.IsReachable);

    /// <summary>How long the group waits for a suspected member.</summary>
    public TimeSpan SuspicionTime => SuspicionFactor * BroadcastQueue.CountDigits(_members.Count + 1) * _context.Options.ProbeInterval;

    public Member? Find(string name) => _members.GetValueOrDefault(name);

    /// <summary>Returns whether a name belongs to this member, or to a member that is reachable.</summary>
    public bool IsReachable(string name) => name == Self.Name || Find(name) is { IsReachable: true };

    /// <summary>Handles a report that a member is alive.</summary>
    public void OnAlive(MemberAnnouncement record)
    {
        if (record.Name == Self.Name)
        {
            OnAliveSelf(record);
            return;
        }

        if (!_members.TryGetValue(record.Name, out Member? member))
        {
            if (_members.Count + 1 < _context.Options.MaxMembers)
            {
                member = new Member(record);
                MarkForProbe(_members.Values.Where(m => m.IsReachable && m.Record.Address.Equals(record.Address)));
                _members.Add(record.Name, member);
                Announce(record);
                Joined(member);
            }

            return;
        }

        // A live member never changes address, so accept a new one only if the known address is unreachable.
        bool isMoved = !member.Record.Address.Equals(record.Address);
        bool isNewer =
            record.Incarnation > member.Record.Incarnation
            || (isMoved && member.State != MemberState.Left && record.Incarnation == member.Record.Incarnation);
        if (!isNewer || IsImplausible(record.Incarnation, member.Record) || (isMoved && member.IsReachable))
        {
            return;
        }

        bool wasReachable = member.IsReachable;
        member.Record = record;
        member.LostAt = null;
        member.FailedProbes = 0;
        member.NeedsProbe = !wasReachable;
        Announce(record);
        if (!wasReachable)
        {
            Joined(member);
        }
    }

    /// <summary>Handles a report that a member is suspect, dead or leaving.</summary>
    /// <param name="failureReport">The report.</param>
    /// <param name="state">The reported state.</param>
    public void OnFailureReport(FailureReport failureReport, MemberState state)
    {
        if (failureReport.Member == Self.Name)
        {
            if (failureReport.Incarnation >= Self.Incarnation && Self.State != MemberState.Left)
            {
                _context.Refutations++;
                Refute(failureReport.Incarnation);
                if (state != MemberState.Suspect)
                {
                    DeclaredDead();
                }
            }

            return;
        }

        if (
            Find(failureReport.Member) is not { } member
            || failureReport.Incarnation < member.Record.Incarnation
            || IsImplausible(failureReport.Incarnation, member.Record)
            || state <= member.State
        )
        {
            return;
        }

        bool wasReachable = member.IsReachable;
        member.Record = member.Record with { State = state, Incarnation = failureReport.Incarnation };
        member.NeedsProbe = true;
        if (state == MemberState.Suspect)
        {
            Broadcasts.Add("member " + member.Name, failureReport.ToMessage(MessageKind.Suspect));
        }
        else if (state == MemberState.Left)
        {
            Broadcasts.Add("member " + member.Name, failureReport.ToMessage(MessageKind.Dead));
            member.LostAt ??= _context.Now;
            if (wasReachable)
            {
                Lost(member);
            }
        }
    }

    /// <summary>Merges one entry from a peer's full member list.</summary>
    public void OnListed(MemberAnnouncement record)
    {
        switch (record.State)
        {
            case MemberState.Alive:
                OnAlive(record);
                break;
            case MemberState.Left:
                OnFailureReport(new FailureReport(record.Incarnation, record.Name, record.Name), MemberState.Left);
                break;
            case MemberState.Suspect or MemberState.Dead when record.Name == Self.Name:
                OnFailureReport(new FailureReport(record.Incarnation, record.Name, ""), record.State);
                break;
            default:
                // The report may be stale, so verify it with a probe.
                MarkForProbe(_members.Values.Where(m => m.Name == record.Name && m.IsReachable));
                break;
        }
    }

    /// <summary>
    /// Refreshes an unreachable member's record from its own state exchange, in case our address for it is wrong. It stays unreachable
    /// until it answers a probe.
    /// </summary>
    public void OnContact(MemberAnnouncement record)
    {
        if (
            Find(record.Name) is { } member
            && member.LostAt is not null
            && member.State != MemberState.Left
            && record.State == MemberState.Alive
        )
        {
            member.Record = record with { Incarnation = Math.Max(record.Incarnation, member.Record.Incarnation) };
        }
    }

    /// <summary>Handles a successful probe. Only the member named in a probe answers it.</summary>
    public void OnResponded(Member member)
    {
        _lastResponse = _context.Now;
        member.FailedProbes = 0;
        member.NeedsProbe = false;
        if (member.LostAt is not null && member.State != MemberState.Left)
        {
            member.LostAt = null;
            Joined(member);
        }
    }

    /// <summary>Processes a failed probe.</summary>
    public void OnProbeFailed(Member member)
    {
        if (!member.IsReachable)
        {
            return;
        }

        member.FailingSince = member.FailedProbes == 0 ? _context.Now - _context.Options.ProbeInterval : member.FailingSince;
        member.FailedProbes++;
        member.NeedsProbe = true;
        if (member.FailedProbes < _context.Options.MinFailedProbes)
        {
            return;
        }

        if (member.State == MemberState.Alive && _lastResponse > member.FailingSince && CanReachHalf())
        {
            _context.Suspicions++;
            OnFailureReport(new FailureReport(member.Record.Incarnation, member.Name, Self.Name), MemberState.Suspect);
        }

        if (member.State == MemberState.Dead || _context.Now - member.FailingSince >= SuspicionTime)
        {
            member.LostAt = _context.Now;
            Lost(member);
        }
    }

    /// <summary>Announces that this member is alive.</summary>
    public void AnnounceSelf() => Announce(Self);

    /// <summary>Announces that this member is leaving.</summary>
    public void Leave()
    {
        Self = Self with { State = MemberState.Left };
        Broadcasts.Add("member " + Self.Name, new FailureReport(Self.Incarnation, Self.Name, Self.Name).ToMessage(MessageKind.Dead));
    }

    /// <summary>
    /// Gets the member list for a state exchange. Members that only we cannot reach are omitted, so that peers don't suspect them on that
    /// basis.
    /// </summary>
    public IEnumerable<MemberAnnouncement> ToList() =>
        _members.Values.Where(static m => m.IsReachable || m.State != MemberState.Alive).Select(static m => m.Record).Prepend(Self);

    /// <summary>Removes members that have been gone or unresponsive for a long time.</summary>
    /// <returns>The names of the removed members.</returns>
    public IReadOnlyList<string> Forget()
    {
        List<string> old =
        [
            .. _members
                .Values.Where(m => m.LostAt is { } lost && _context.Now - lost > _context.Options.LostMemberRetention)
                .Select(static m => m.Name),
        ];
        old.ForEach(name => _members.Remove(name));
        return old;
    }

    private static bool IsImplausible(uint incarnation, MemberAnnouncement known) =>
        incarnation > known.Incarnation && incarnation - known.Incarnation > MaxIncarnationStep;

    private static void MarkForProbe(IEnumerable<Member> members)
    {
        foreach (Member member in members)
        {
            member.NeedsProbe = true;
        }
    }

    private void OnAliveSelf(MemberAnnouncement record)
    {
        if (!record.Address.Equals(Self.Address))
        {
            _context.StopOnNameConflict();
        }
        else if (record.Incarnation > Self.Incarnation && Self.State != MemberState.Left)
        {
            // Peers remember a higher incarnation from before this process restarted.
            Refute(record.Incarnation);
        }
    }

    private void Refute(uint incarnation)
    {
        if (incarnation >= uint.MaxValue - 1)
        {
            // No higher incarnation exists, so this name cannot be used any longer.
            _context.StopOnNameConflict();
            return;
        }

        Self = Self with { Incarnation = incarnation + 1 };
        Announce(Self);
    }

    private void Announce(MemberAnnouncement record) => Broadcasts.Add("member " + record.Name, record.ToAlive());

    // If we can't reach half the group, the problem is probably on our side.
    private bool CanReachHalf()
    {
        int failing = 0;
        int total = 0;
        foreach (Member member in _members.Values)
        {
            total += member.IsReachable ? 1 : 0;
            failing += member.IsReachable && member.FailedProbes > 0 ? 1 : 0;
        }

        return 2 * failing <= total;
    }
}

/// <summary>An immutable report that a member is suspect, dead or leaving.</summary>
/// <param name="Incarnation">The incarnation that the report applies to. The member can refute it with a higher one.</param>
/// <param name="Member">The name of the member.</param>
/// <param name="From">The name of the reporter, which is the member itself when it is leaving.</param>
internal sealed record FailureReport(uint Incarnation, string Member, string From)
{
    public static FailureReport Read(MessageBody body) => new(body.GetNumber("Incarnation"), body.GetText("Node"), body.GetText("From"));

    public byte[] ToMessage(MessageKind kind) => GossipWriter.Create(kind, ("Incarnation", Incarnation), ("Node", Member), ("From", From));
}

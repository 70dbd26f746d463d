// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;
using Swarm.Raft.Tests.Transcripts;

namespace Swarm.Raft.Tests.Properties;

/// <summary>
/// Drives six <see cref="RawNode"/>s, three of them initial members, with seeded random events: lost, duplicated and reordered messages,
/// slow disks, slow applies, uneven ticks, crashes, membership changes, leadership transfers and snapshots. Checks
/// <see cref="SafetyRules"/> after each event, and validates reads. Finally checks that the group makes progress once the faults stop.
/// </summary>
internal sealed class RandomGroup
{
    private const int Pool = 6;
    private readonly SplitMix _random;
    private readonly Member[] _members = new Member[Pool];
    private readonly List<RaftMessage> _wire = [];
    private readonly HashSet<(ulong, ulong)> _cuts = [];
    private readonly Dictionary<ulong, ulong> _leaders = [];
    private readonly Dictionary<(ulong Index, ulong Term), (LogEntry Entry, ulong PreviousTerm)> _entries = [];
    private readonly Dictionary<ulong, LogEntry> _applied = [];
    private readonly Dictionary<int, ulong> _reads = [];
    private readonly int[] _checked = new int[Pool];
    private readonly bool _lease;
    private ulong _committed;
    private ulong _lastApplied;
    private int _proposed;

    internal RandomGroup(ulong seed)
    {
        _random = new SplitMix(seed);
        bool checkQuorum = Chance(2),
            preVote = Chance(2);
        _lease = checkQuorum && Chance(2);
        long message = Pick<long>(0, 60, 1000);
        int window = Pick(1, 2, 8);
        long windowBytes = Pick<long>(1, 200, 100_000);
        long uncommitted = Pick<long>(40, 1_000_000);
        long apply = Pick<long>(0, 1_000_000);
        int pace = Pick(0, 5);
        bool forward = Chance(2);
        RaftInitialState begin = RaftInitialState.Bootstrap([
            .. Enumerable.Range(1, 3).Select(static id => new ConfChange(ConfChangeType.AddNode, (ulong)id)),
        ]);
        var states = new Dictionary<ulong, LogEntry[]>();
        for (int i = 0; i < Pool; i++)
        {
            var options = new RaftOptions
            {
                Id = (ulong)i + 1,
                Seed = seed,
                CheckQuorum = checkQuorum,
                PreVote = preVote,
                FastElections = seed % 2 == 1,
                ReadMode = _lease ? ReadMode.Lease : ReadMode.Quorum,
                MaxMessageBytes = message,
                MaxInflightMessages = window,
                MaxInflightBytes = windowBytes,
                MaxUncommittedBytes = uncommitted,
                MaxApplyBytes = apply,
                MinHeartbeatIntervals = pace,
                ForwardProposals = forward,
            };
            _members[i] = new Member(options, ConfState.Empty, states);
            if (i < 3)
            {
                _members[i].Replace(begin.HardState, begin.Entries.ToArray());
            }
        }

        foreach (LogEntry entry in begin.Entries.Span)
        {
            _entries[(entry.Index, entry.Term)] = (entry, entry.Index == 1 ? 0UL : 1UL);
        }
    }

    /// <summary>Event counts, which show whether the run covered enough.</summary>
    internal (int Terms, ulong Applied, int Reads, int Changes, int Snapshots, int Crashes) Counts { get; private set; }

    internal void Run(int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            Step();
        }

        Recover();
    }

    private void Step()
    {
        int what = _random.Next(1000);
        int at = _random.Next(Pool);
        Member member = _members[at];
        RawNode node = member.Node;
        switch (what)
        {
            case < 130:
                Tick(at);
                break;
            case < 500:
                Receive();
                break;
            case < 515:
                Lose();
                break;
            case < 530:
                Deliver(_wire.Count > 0 ? _wire[_random.Next(_wire.Count)] : default);
                break;
            case < 720:
                Take(at);
                break;
            case < 890:
                Write(at);
                break;
            case < 930:
                Leading().Propose(Encoding.UTF8.GetBytes($"p{_proposed++}"));
                break;
            case < 935:
                node.Propose(Encoding.UTF8.GetBytes($"p{_proposed++}"));
                break;
            case < 945:
                Change();
                break;
            case < 946:
                node.TransferLeadership((ulong)_random.Next(Pool) + 1);
                break;
            case < 948:
                Leading().TransferLeadership((ulong)_random.Next(Pool) + 1);
                break;
            case < 960:
                Read(at);
                break;
            case < 966:
                Compact(member);
                break;
            case < 968:
                Crash(at);
                break;
            case < 970:
                _cuts.Add(((ulong)_random.Next(Pool) + 1, (ulong)_random.Next(Pool) + 1));
                break;
            case < 974:
                _cuts.Clear();
                break;
            case < 975:
                Isolate((ulong)at + 1);
                break;
            case < 977:
                Leading().ReportUnreachable((ulong)_random.Next(Pool) + 1);
                break;
            case < 978:
                node.Campaign();
                break;
            case < 979:
                node.StepDown(node.Term);
                break;
            case < 980:
                node.ReportLeaderLost(node.Leader);
                break;
            case < 982:
                member.HoldsApplying = true;
                break;
            default:
                member.HoldsApplying = false;
                member.Apply();
                break;
        }

        Check(at);
    }

    private void Tick(int at)
    {
        if (!_lease)
        {
            _members[at].Node.Tick();
            return;
        }

        // Leases are only safe if the clocks run at similar rates.
        for (int i = 0; i < Pool && _random.Next(Pool) == 0; i++)
        {
            Array.ForEach(_members, static member => member.Node.Tick());
        }
    }

    private void Receive()
    {
        if (_wire.Count == 0)
        {
            return;
        }

        int at = Chance(3) ? _random.Next(_wire.Count) : 0;
        RaftMessage message = _wire[at];
        _wire.RemoveAt(at);
        bool arrived = !_cuts.Contains((message.From, message.To));
        if (arrived)
        {
            Deliver(message);
        }

        Report(message, arrived);
    }

    private void Lose()
    {
        if (_wire.Count > 0)
        {
            int at = _random.Next(_wire.Count);
            Report(_wire[at], false);
            _wire.RemoveAt(at);
        }
    }

    private void Report(in RaftMessage message, bool arrived)
    {
        if (message.Type == MessageType.MsgSnap)
        {
            _members[message.From - 1].Node.ReportSnapshot(message.To, arrived);
        }
    }

    private void Deliver(in RaftMessage message)
    {
        if (message.To != 0)
        {
            _members[message.To - 1].Node.Step(message);
            Check((int)message.To - 1);
        }
    }

    private void Take(int at)
    {
        Member member = _members[at];
        if (!member.Node.HasReady)
        {
            return;
        }

        Ready ready = member.Take();
        Post(ready.Messages);
        foreach (ReadState read in ready.ReadStates)
        {
            int number = int.Parse(Encoding.UTF8.GetString(read.Context.Span), CultureInfo.InvariantCulture);
            Assert.True(
                read.Index >= _reads[number],
                $"member {at + 1} may read at {read.Index}, but {_reads[number]} was committed when the read was requested"
            );
            Counts = Counts with { Reads = Counts.Reads + 1 };
        }
    }

    private void Write(int at)
    {
        Member member = _members[at];
        if (member.Writing == 0)
        {
            return;
        }

        (Ready ready, RaftMessage[] promises) = member.Write();
        Post(promises);
        Counts = Counts with { Snapshots = Counts.Snapshots + (ready.Snapshot is null ? 0 : 1) };
        foreach (LogEntry entry in ready.Entries.Span)
        {
            Known(entry, Previous(member, entry.Index));
        }
    }

    private void Post(ReadOnlyMemory<RaftMessage> messages)
    {
        _wire.AddRange(messages.Span);
        while (_wire.Count > 300)
        {
            Report(_wire[0], false);
            _wire.RemoveAt(0);
        }
    }

    private RawNode Leading() => _members.MaxBy(static m => m.Node.Role == RaftRole.Leader ? m.Node.Term : 0)!.Node;

    private void Change()
    {
        RawNode node = Leading();
        ConfChangeSingle[] singles = [Single(), Single(), Single()];
        ProposalResult result = _random.Next(6) switch
        {
            0 => node.ProposeConfChange(new ConfChange(singles[0].Type, singles[0].NodeId)),
            1 => node.ProposeConfChange(new ConfChangeV2([singles[1]])),
            2 or 3 or 4 => node.ProposeConfChange(new ConfChangeV2(singles, (ConfChangeTransition)_random.Next(3))),
            _ => node.ProposeConfChange(ConfChangeV2.Leave),
        };
        Counts = Counts with { Changes = Counts.Changes + (result == ProposalResult.Accepted ? 1 : 0) };
    }

    private ConfChangeSingle Single() => new((ConfChangeType)_random.Next(4), (ulong)_random.Next(Pool) + 1);

    private void Read(int at)
    {
        int number = _reads.Count;
        _reads[number] = _committed;
        _members[at].Node.ReadIndex(Encoding.UTF8.GetBytes(number.ToString(CultureInfo.InvariantCulture)));
    }

    private void Compact(Member member)
    {
        RaftStatus now = member.Node.Status;

        // A snapshot can only cover entries that are both persisted and applied, because only then is the configuration known.
        if (
            now.Applied > member.Node.SnapshotIndex
            && now.Applied == (ulong)member.Applied.Count
            && member.Log.Any(e => e.Index == now.Applied)
        )
        {
            ulong keep = Math.Max(now.FirstIndex, now.Applied + 1 - (ulong)_random.Next(6));
            member.Compact(now.Applied, Math.Min(keep, now.Applied + 1));
        }
    }

    private void Crash(int at)
    {
        _members[at].HoldsApplying = false;
        _members[at].Restart();
        _checked[at] = 0;
        Counts = Counts with { Crashes = Counts.Crashes + 1 };
    }

    private void Isolate(ulong id)
    {
        for (ulong other = 1; other <= Pool; other++)
        {
            _cuts.Add((id, other));
            _cuts.Add((other, id));
        }
    }

    /// <summary>Checks the safety properties (paper, figure 3) against what changed in this member since the last check.</summary>
    private void Check(int at)
    {
        Member member = _members[at];
        RawNode node = member.Node;
        _committed = Math.Max(_committed, node.Committed);
        if (node.Role == RaftRole.Leader && _leaders.TryAdd(node.Term, (ulong)at + 1))
        {
            Counts = Counts with { Terms = Counts.Terms + 1 };
            Dictionary<ulong, ulong> log = member.Log.ToDictionary(static e => e.Index, static e => e.Term);
            foreach (LogEntry entry in _applied.Values.Where(e => e.Index > member.Snapshot.Index))
            {
                Assert.True(
                    log.GetValueOrDefault(entry.Index) == entry.Term,
                    $"member {at + 1} leads term {node.Term}, but does not have the entry {TranscriptFormat.Of(entry)}"
                );
            }
        }

        Assert.True(node.Role != RaftRole.Leader || _leaders[node.Term] == (ulong)at + 1, $"two leaders of term {node.Term}");
        for (int i = Math.Min(_checked[at], member.Applied.Count); i < member.Applied.Count; i++)
        {
            LogEntry entry = member.Applied[i];
            Assert.Equal((ulong)i + 1, entry.Index);
            Assert.True(
                _applied.TryAdd(entry.Index, entry) || Same(_applied[entry.Index], entry),
                $"member {at + 1} applied a different entry {TranscriptFormat.Of(entry)}"
            );
            _lastApplied = Math.Max(_lastApplied, entry.Index);
        }

        _checked[at] = member.Applied.Count;
    }

    private void Known(LogEntry entry, ulong? previous)
    {
        if (previous is { } term && !_entries.TryAdd((entry.Index, entry.Term), (entry, term)))
        {
            (LogEntry known, ulong knownTerm) = _entries[(entry.Index, entry.Term)];
            Assert.True(
                knownTerm == term && Same(known, entry),
                $"there are two entries {TranscriptFormat.Of(entry)}, or the entries before it "
                    + $"have different terms: {knownTerm} and {term}"
            );
        }
    }

    private static ulong? Previous(Member member, ulong index)
    {
        if (index == 1)
        {
            return 0;
        }

        if (member.Snapshot.Index == index - 1)
        {
            return member.Snapshot.Term;
        }

        return member.Log.Where(e => e.Index == index - 1).Select(static e => (ulong?)e.Term).FirstOrDefault();
    }

    /// <summary>Stops all faults, then checks that every member catches up and that a new entry can be committed (liveness).</summary>
    private void Recover()
    {
        _cuts.Clear();
        for (int i = 0; i < Pool; i++)
        {
            Crash(i);
        }

        ulong goal = 0;
        for (int round = 0; round < 4000; round++)
        {
            Array.ForEach(_members, static member => member.Node.Tick());
            Settle();
            RawNode leader = Leading();
            if (leader.Role != RaftRole.Leader || round % 20 != 19)
            {
                continue;
            }

            if (leader.SnapshotRequired)
            {
                Compact(_members[leader.Status.Id - 1]);
            }

            if (leader.Configuration.VotersOutgoing.Count > 0)
            {
                leader.ProposeConfChange(ConfChangeV2.Leave);
                continue;
            }

            if (
                goal != 0
                && leader.Configuration.Voters.Concat(leader.Configuration.Learners).All(id => _members[id - 1].Applied.Count >= (int)goal)
            )
            {
                Counts = Counts with { Applied = _lastApplied };
                return;
            }

            if (leader.Propose("last"u8.ToArray()) == ProposalResult.Accepted && goal == 0)
            {
                goal = leader.LastIndex;
            }
        }

        Assert.Fail($"no progress up to {goal}: {string.Join("; ", _members.Select(static m => m.Node.Status))}");
    }

    private void Settle()
    {
        for (int i = 0; i < 50; i++)
        {
            for (int at = 0; at < Pool; at++)
            {
                while (_members[at].Node.HasReady || _members[at].Writing > 0)
                {
                    Take(at);
                    Write(at);
                    Check(at);
                }
            }

            RaftMessage[] messages = [.. _wire];
            _wire.Clear();
            foreach (RaftMessage message in messages)
            {
                Deliver(message);
                Report(message, true);
            }

            if (messages.Length == 0)
            {
                return;
            }
        }
    }

    private bool Chance(int of) => _random.Next(of) == 0;

    private T Pick<T>(params T[] from) => from[_random.Next(from.Length)];

    private static bool Same(LogEntry a, LogEntry b) => a.Term == b.Term && a.Type == b.Type && a.Data.Span.SequenceEqual(b.Data.Span);
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Raft.Tests.Transcripts;

/// <summary>
/// Runs a transcript. Lines that start with "&gt; " are commands (see README.md). Indented lines are their output, which is regenerated.
/// All other lines are comments.
/// </summary>
internal sealed partial class Transcript
{
    private readonly SortedDictionary<ulong, Member> _members = [];
    private readonly Dictionary<ulong, LogEntry[]> _states = [];
    private readonly HashSet<(ulong From, ulong To)> _cuts = [];
    private readonly SortedSet<ulong> _isolated = [];
    private readonly List<RaftMessage> _wire = [];
    private readonly StringBuilder _output = new();
    private readonly SafetyRules _laws = new();
    private bool _quiet;

    internal static string Run(string text, out List<string> broken)
    {
        var transcript = new Transcript();
        broken = [];
        foreach (
            string line in text.ReplaceLineEndings("\n")
                .TrimEnd('\n')
                .Split('\n')
                .Where(static line => !line.StartsWith("  ", StringComparison.Ordinal))
        )
        {
            transcript._output.Append(line).Append('\n');
            if (!line.StartsWith("> ", StringComparison.Ordinal))
            {
                continue;
            }

            try
            {
                transcript.Do(line[2..].Split(' ', StringSplitOptions.RemoveEmptyEntries));
                transcript._laws.Check(transcript._members);
            }
            catch (Exception e)
                when (e
                        is Xunit.Sdk.XunitException
                            or KeyNotFoundException
                            or FormatException
                            or IndexOutOfRangeException
                            or NotSupportedException
                )
            {
                broken.Add($"{line}: {e.Message}");
            }
        }

        return transcript._output.ToString();
    }

    private void Do(string[] words)
    {
        string[] rest = words[1..];
        try
        {
            switch (words[0])
            {
                case "add-nodes":
                    AddNodes(rest);
                    break;
                case "add-node":
                    Add(Number(rest[0]), ConfState.Empty, rest[1..]);
                    break;
                case "disk":
                    Disk(rest);
                    break;
                case "deliver":
                    Take(rest, Deliver);
                    break;
                case "deliver-twice":
                    Take(rest, m =>
                    {
                        Deliver(m);
                        Deliver(m);
                    });
                    break;
                case "deliver-last":
                    _wire.Reverse();
                    Take(rest, Deliver);
                    _wire.Reverse();
                    break;
                case "drop":
                    Take(rest, m => Say($"drops {TranscriptFormat.Of(m)}"));
                    break;
                case "wire":
                    _wire.ForEach(m => Say(TranscriptFormat.Of(m)));
                    break;
                case "isolate":
                    _isolated.UnionWith(rest.Select(Number));
                    break;
                case "cut":
                    _cuts.Add(Way(rest[0]));
                    break;
                case "heal":
                    _isolated.Clear();
                    _cuts.Clear();
                    break;
                case "stabilise":
                    Stabilise([.. rest.Select(Number)]);
                    break;
                case "settle":
                    Settle([.. rest.Select(Number)]);
                    break;
                case "tick-all":
                    foreach (ulong id in _members.Keys.ToArray())
                    {
                        TickOnce(id, rest);
                    }
                    break;
                case "expect":
                    Expect(rest);
                    break;
                case "status" or "raft-log" or "applied":
                    foreach (string id in rest)
                    {
                        Tell(words[0], Number(id));
                    }
                    break;
                default:
                    Order(words[0], Number(rest[0]), rest[1..]);
                    break;
            }
        }
        catch (Exception e) when (e is RaftStateException or ArgumentException or InvalidOperationException)
        {
            Say($"{e.GetType().Name}: {e.Message}");
        }
    }

    /// <summary>Runs a command for one member.</summary>
    private void Order(string order, ulong id, string[] words)
    {
        Member member = _members[id];
        RawNode node = member.Node;
        switch (order)
        {
            case "campaign":
                node.Campaign();
                break;
            case "propose":
                Propose(node, words);
                break;
            case "propose-conf":
                ProposeConf(node, words);
                break;
            case "tick":
                Tick(node, words.Length > 0 ? (int)Number(words[0]) : 1);
                break;
            case "tick-election":
                TickElection(id, node);
                break;
            case "ready":
                Ready(id);
                break;
            case "take":
                TakeReady(id);
                break;
            case "write":
                Write(id);
                break;
            case "hold-applying":
                member.HoldsApplying = true;
                break;
            case "apply":
                member.HoldsApplying = false;
                member.Apply();
                Say($"{id} applied up to {node.Status.Applied}");
                break;
            case "stop":
                member.Stop();
                break;
            case "restart":
                member.Restart();
                break;
            case "compact":
                member.Compact(Number(words[0]), words.Length > 1 ? Number(words[1]) : Number(words[0]) + 1);
                break;
            case "transfer-leadership":
                node.TransferLeadership(Number(words[0]));
                break;
            case "step-down":
                node.StepDown(node.Term);
                break;
            case "read-index":
                Say(node.ReadIndex(Encoding.UTF8.GetBytes(words[0])) ? "requested" : "rejected");
                break;
            case "report-unreachable":
                node.ReportUnreachable(Number(words[0]));
                break;
            case "report-snapshot":
                node.ReportSnapshot(Number(words[0]), words[1] == "arrived");
                break;
            case "report-healthy":
                node.ReportHealthy(Number(words[0]), true);
                break;
            case "report-leader-lost":
                node.ReportLeaderLost(Number(words[0]));
                break;
            default:
                throw new NotSupportedException($"there is no command {order}");
        }
    }

    private void AddNodes(string[] words)
    {
        ulong[] ids = [.. Enumerable.Range(1, (int)Number(words[0])).Select(static n => (ulong)n)];
        ulong[] learners = [.. Setting(words, "learners", "").Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Number)];
        var members = new ConfState(ids.Except(learners), learners);
        bool log = Setting(words, "begin", "") == "log";
        RaftInitialState begin = RaftInitialState.Bootstrap([
            .. ids.Select(id => new ConfChange(learners.Contains(id) ? ConfChangeType.AddLearnerNode : ConfChangeType.AddNode, id)),
        ]);
        foreach (ulong id in ids)
        {
            Add(id, log ? ConfState.Empty : members, words);
            if (log)
            {
                _members[id].Replace(begin.HardState, begin.Entries.ToArray());
            }
        }

        if (log)
        {
            _quiet = true;
            Stabilise([]);
            _quiet = false;
        }
    }

    private void Add(ulong id, ConfState members, string[] words)
    {
        string Of(string name, string otherwise) => Setting(words, name, otherwise);
        long Count(string name, string otherwise) => long.Parse(Of(name, otherwise), CultureInfo.InvariantCulture);
        bool lease = Of("reads", "quorum") == "lease";
        var options = new RaftOptions
        {
            Id = id,
            Seed = (ulong)Count("seed", "7"),
            ElectionTicks = (int)Count("election", "10"),
            HeartbeatTicks = (int)Count("heartbeat", "1"),
            PreVote = Of("pre-vote", "off") == "on",
            MaxPreVoteRounds = (int)Count("pre-vote-rounds", "3"),
            CheckQuorum = Of("check-quorum", "off") == "on" || lease,
            ReadMode = lease ? ReadMode.Lease : ReadMode.Quorum,
            ForwardProposals = Of("forward", "on") == "on",
            MaxMessageBytes = Count("message-bytes", "100000"),
            MaxInflightMessages = (int)Count("window", "256"),
            MaxInflightBytes = Count("window-bytes", "1000000"),
            MaxUncommittedBytes = Count("uncommitted-bytes", "1000000"),
            MaxApplyBytes = Count("apply-bytes", "1000000"),
            MaxPendingReads = (int)Count("reads-max", "1000"),
        };
        _members[id] = new Member(options, members, _states);
    }

    /// <summary>Creates a log from the terms of its entries, as in the paper's figure 7.</summary>
    private void Disk(string[] words)
    {
        ulong[] terms = [.. Setting(words, "terms", "").Split(',', StringSplitOptions.RemoveEmptyEntries).Select(Number)];
        LogEntry[] log = [.. terms.Select((term, i) => new LogEntry(term, (ulong)i + 1, Encoding.UTF8.GetBytes($"{term}.{i + 1}")))];
        ulong last = terms.Length > 0 ? terms[^1] : 0;
        ulong Of(string name) => Number(Setting(words, name, "0"));
        var hard = new HardState(Math.Max(last, Of("term")), Of("vote"), Of("commit"));
        _laws.Forget(Number(words[0]));
        _members[Number(words[0])].Replace(hard, log);
    }

    private void Propose(RawNode node, string[] words)
    {
        string data = words[0];
        int star = data.IndexOf('*', StringComparison.Ordinal);
        byte[] bytes = star == 1 ? [.. Enumerable.Repeat((byte)data[0], (int)Number(data[2..]))] : Encoding.UTF8.GetBytes(data);
        for (ulong i = words.Length > 1 ? Number(words[1]) : 1; i > 0; i--)
        {
            Rejection(node.Propose(bytes));
        }
    }

    /// <summary>Proposes a membership change: v1 | auto | implicit | explicit | leave, then +voter, ~learner, -removed, =updated.</summary>
    private void ProposeConf(RawNode node, string[] words)
    {
        ConfChangeSingle[] changes =
        [
            .. words[1..]
                .Select(static word => new ConfChangeSingle(
                    word[0] switch
                    {
                        '+' => ConfChangeType.AddNode,
                        '~' => ConfChangeType.AddLearnerNode,
                        '-' => ConfChangeType.RemoveNode,
                        _ => ConfChangeType.UpdateNode,
                    },
                    Number(word[1..])
                )),
        ];
        Rejection(
            words[0] switch
            {
                "v1" => node.ProposeConfChange(new ConfChange(changes[0].Type, changes[0].NodeId)),
                "implicit" => node.ProposeConfChange(new ConfChangeV2(changes, ConfChangeTransition.JointImplicit)),
                "explicit" => node.ProposeConfChange(new ConfChangeV2(changes, ConfChangeTransition.JointExplicit)),
                _ => node.ProposeConfChange(new ConfChangeV2(changes)),
            }
        );
    }

    private void Rejection(ProposalResult result)
    {
        if (result != ProposalResult.Accepted)
        {
            Say(result.ToString());
        }
    }

    private void TickOnce(ulong id, string[] words)
    {
        if (!_members[id].Stopped)
        {
            Tick(_members[id].Node, words.Length > 0 ? (int)Number(words[0]) : 1);
        }
    }

    private static void Tick(RawNode node, int times)
    {
        for (; times > 0; times--)
        {
            node.Tick();
        }
    }

    /// <summary>
    /// Advances time until the member starts an election, which must happen between the minimum election timeout and twice that (paper
    /// §5.2).
    /// </summary>
    private void TickElection(ulong id, RawNode node)
    {
        RaftRole role = node.Role;
        ulong term = node.Term;
        int ticks = 0;
        for (; node.Role == role && node.Term == term && ticks < 1000; ticks++)
        {
            node.Tick();
        }

        Say(ticks == 1000 ? $"{id} does not campaign" : $"{id} is {node.Role} of term {node.Term}");
    }

    private static (ulong From, ulong To) Way(string way)
    {
        string[] ends = way.Split("->");
        return (Number(ends[0]), Number(ends[1]));
    }

    private static string Setting(string[] words, string name, string otherwise) =>
        words.FirstOrDefault(word => word.StartsWith(name + "=", StringComparison.Ordinal))?[(name.Length + 1)..] ?? otherwise;

    private static ulong Number(string word) => ulong.Parse(word, CultureInfo.InvariantCulture);
}

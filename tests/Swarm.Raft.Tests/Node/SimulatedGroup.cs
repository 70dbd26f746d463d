// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Raft.Tests.Node;

/// <summary>
/// Runs every member's work queues on one thread. Each step runs one work item or delivers one message, as chosen by the seed, so the same
/// seed gives the same history. Time advances when there is nothing else to do, and occasionally between steps.
/// </summary>
internal sealed class SimulatedGroup
{
    private readonly Random _random;
    private readonly List<WorkQueue> _workQueues = [];
    private readonly List<(ulong From, ulong To, Action Arrive, Action? Lost)> _network = [];
    private readonly List<(ulong From, ulong To, Action Arrive, Action? Lost)> _held = [];
    private readonly Action<RaftNodeOptions>? _configure;
    private readonly Func<ulong, RaftInitialState, IMemberStorage> _storage;
    private readonly Func<ListMachine, IRaftStateMachine>? _wrap;
    private int _incarnation;

    public SimulatedGroup(
        int seed,
        int members,
        Action<RaftNodeOptions>? configure = null,
        Func<ulong, RaftInitialState, IMemberStorage>? storage = null,
        Func<ListMachine, IRaftStateMachine>? wrap = null
    )
    {
        _storage = storage ?? ((_, begin) => MemoryStorage.Of(begin));
        _random = new Random(seed);
        _configure = configure;
        _wrap = wrap;
        ConfChange[] first = [.. Enumerable.Range(1, members).Select(id => new ConfChange(ConfChangeType.AddNode, (ulong)id))];
        for (ulong id = 1; id <= (ulong)members; id++)
        {
            Members.Add(id, new Member(id, _storage(id, RaftInitialState.Bootstrap(first))));
            Start(id);
        }
    }

    public SortedDictionary<ulong, Member> Members { get; } = [];

    public FakeTimeProvider Time { get; } = new();

    /// <summary>The percentage of messages that are lost.</summary>
    public int Loss { get; set; }

    public HashSet<(ulong, ulong)> Cut { get; } = [];

    /// <summary>Holds snapshots in transit, as a slow link does.</summary>
    public bool HoldsSnapshots { get; set; }

    public int SnapshotsSent { get; set; }

    /// <summary>Runs after a member is created and before it starts.</summary>
    public Action<RaftNode> BeforeStart { get; set; } = static _ => { };

    public Member? LeaderOrNone => Members.Values.FirstOrDefault(member => member.Node is { LeadingTerm: > 0 });

    public void Join(ulong id)
    {
        Members.Add(id, new Member(id, _storage(id, new RaftInitialState())));
        Start(id);
    }

    public void Start(ulong id)
    {
        Member member = Members[id];
        var options = new RaftNodeOptions { Core = { Id = id, Seed = (ulong)_random.Next() + (ulong)++_incarnation } };
        options.Core.ForwardProposals = false;
        _configure?.Invoke(options);
        var workQueues = new WorkQueue[4];
        for (int i = 0; i < 4; i++)
        {
            _workQueues.Add(workQueues[i] = new WorkQueue());
        }

        member.WorkQueues = workQueues;
        member.Machine = new ListMachine();
        IRaftStorage storage = member.Disk.Open(out RaftInitialState state);
        member.Node = new RaftNode(
            options,
            state,
            new RaftNodeDependencies
            {
                Storage = storage,
                StateMachine = _wrap?.Invoke(member.Machine) ?? member.Machine,
                Transport = new Transport(this, id),
                Observer = member.Machine,
                WorkQueues = new RaftWorkQueues(workQueues[0], workQueues[1], workQueues[2], workQueues[3]),
                Time = Time,
            }
        );
        BeforeStart(member.Node);
        member.Node.Start();
    }

    /// <summary>Kills a member's process. Only its disk survives.</summary>
    public void Crash(ulong id)
    {
        Member member = Members[id];
        foreach (WorkQueue workQueue in member.WorkQueues)
        {
            workQueue.Dead = true;
            _workQueues.Remove(workQueue);
        }

        member.Node = null;
        member.Disk.Crash();
    }

    /// <summary>Runs until the condition holds or the step limit is reached.</summary>
    public void Until(Func<bool> so, int steps = 200_000)
    {
        for (int i = 0; i < steps; i++)
        {
            if (so())
            {
                return;
            }

            Step();
        }

        Assert.Fail(
            $"The condition is still false after {steps} steps: " + string.Join("; ", Members.Values.Select(static m => m.ToString()))
        );
    }

    public void Run(int steps)
    {
        for (int i = 0; i < steps; i++)
        {
            Step();
        }
    }

    public Member Elect()
    {
        Until(() => LeaderOrNone is not null);
        return LeaderOrNone!;
    }

    private void Step()
    {
        if (!HoldsSnapshots)
        {
            _network.AddRange(_held);
            _held.Clear();
        }

        WorkQueue[] ready = [.. _workQueues.Where(static workQueue => workQueue.Work.Count > 0 && !workQueue.IsPaused)];
        int choices = ready.Length + (_network.Count > 0 ? 2 : 0);
        if (choices == 0 || _random.Next(200) == 0)
        {
            Time.Advance(TimeSpan.FromMilliseconds(_random.Next(1, 60)));
            return;
        }

        int choice = _random.Next(choices);
        if (choice < ready.Length)
        {
            ready[choice].Work.Dequeue()();
            return;
        }

        int at = _random.Next(Math.Min(_network.Count, 8));
        (ulong from, ulong to, Action arrive, Action? lost) = _network[at];
        _network.RemoveAt(at);
        if (_random.Next(100) >= Loss && !Cut.Contains((from, to)))
        {
            arrive();
        }
        else
        {
            lost?.Invoke();
        }
    }

    private void Deliver(RaftMessage message) =>
        _network.Add(
            (
                message.From,
                message.To,
                () =>
                {
                    if (Members.TryGetValue(message.To, out Member? member))
                    {
                        member.Node?.Receive(message);
                    }
                },
                null
            )
        );

    internal sealed class Member(ulong id, IMemberStorage disk)
    {
        public ulong Id { get; } = id;

        public IMemberStorage Disk { get; } = disk;

        public MemoryStorage Storage => (MemoryStorage)Disk;

        public ListMachine Machine { get; set; } = new();

        public RaftNode? Node { get; set; }

        public WorkQueue[] WorkQueues { get; set; } = [];

        public override string ToString() =>
            Node is null
                ? $"{Id} down"
                : $"{Id} term {Node.Term} leader {Node.Leader} applied {Node.AppliedIndex} "
                    + $"said {Machine.AppliedCommands.Count} {string.Join(", ", Machine.Failures)}";
    }

    internal sealed class WorkQueue : IRaftWorkQueue
    {
        public Queue<Action> Work { get; } = new();

        public bool Dead { get; set; }

        public bool IsPaused { get; set; }

        public void Post(Action work)
        {
            if (!Dead)
            {
                Work.Enqueue(work);
            }
        }
    }

    private sealed class Transport(SimulatedGroup group, ulong self) : IRaftTransport
    {
        public void Send(ReadOnlySpan<RaftMessage> messages)
        {
            foreach (ref readonly RaftMessage message in messages)
            {
                group.Deliver(message);
            }
        }

        public void SendSnapshot(RaftMessage message, Func<Stream?> open)
        {
            RaftNode sender = group.Members[self].Node!;
            using Stream? content = open();
            if (content is null)
            {
                sender.ReportSnapshot(message.To, arrived: false);
                return;
            }

            var copy = new MemoryStream();
            content.CopyTo(copy);
            group.SnapshotsSent++;
            (group.HoldsSnapshots ? group._held : group._network).Add(
                (
                    self,
                    message.To,
                    () =>
                    {
                        bool arrived =
                            group.Members.TryGetValue(message.To, out Member? member)
                            && member.Node is { } node
                            && Receive(node, message, copy);
                        sender.ReportSnapshot(message.To, arrived);
                    },
                    () => sender.ReportSnapshot(message.To, arrived: false)
                )
            );
        }

        private static bool Receive(RaftNode node, RaftMessage message, MemoryStream content)
        {
            try
            {
                using RaftIncomingSnapshot incoming = node.BeginSnapshot(message);
                byte[] all = content.ToArray();
                incoming.Write(all.AsSpan(0, all.Length / 2));
                incoming.Write(all.AsSpan(all.Length / 2));
                incoming.Complete();
                return true;
            }
            catch (RaftException)
            {
                return false;
            }
        }
    }
}

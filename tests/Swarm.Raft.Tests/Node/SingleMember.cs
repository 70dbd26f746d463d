// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Raft.Tests.Node;

/// <summary>A single running member. The test plays the other members and decides when the work queues run.</summary>
internal sealed class SingleMember : IRaftTransport
{
    private readonly WorkQueue _deciding = new();
    private readonly WorkQueue _writing = new();
    private readonly FakeTimeProvider _time = new();

    /// <summary>Starts member 1.</summary>
    /// <param name="members">The number of members, including this one.</param>
    /// <param name="configure">Changes the options. By default, pre-votes are off.</param>
    internal SingleMember(int members, Action<RaftNodeOptions>? configure = null)
    {
        var options = new RaftNodeOptions
        {
            Core =
            {
                Id = 1,
                Seed = 7,
                PreVote = false,
                ForwardProposals = false,
            },
        };
        configure?.Invoke(options);
        RaftInitialState state = RaftInitialState.Bootstrap([
            .. Enumerable.Range(1, members).Select(static id => new ConfChange(ConfChangeType.AddNode, (ulong)id)),
        ]);
        Node = new RaftNode(
            options,
            state,
            new RaftNodeDependencies
            {
                Storage = MemoryStorage.Of(state),
                StateMachine = Machine,
                Transport = this,
                Observer = Machine,
                WorkQueues = new RaftWorkQueues(_deciding, _writing, Applying, new WorkQueue()),
                Time = _time,
            }
        );
        Node.Start();
        Run();
    }

    internal RaftNode Node { get; }

    internal ListMachine Machine { get; } = new();

    /// <summary>The apply queue. It applies nothing while it is held.</summary>
    internal WorkQueue Applying { get; } = new();

    internal List<RaftMessage> Sent { get; } = [];

    public void Send(ReadOnlySpan<RaftMessage> messages) => Sent.AddRange(messages.ToArray());

    public void SendSnapshot(RaftMessage message, Func<Stream?> open) =>
        throw new InvalidOperationException("this test sends no snapshots");

    internal void Run()
    {
        while (_deciding.Run() | _writing.Run() | Applying.Run())
        {
            // Keep going, because each queue can create work for the others.
        }
    }

    internal void Tick(int times = 1)
    {
        for (; times > 0; times--)
        {
            _time.Advance(TimeSpan.FromMilliseconds(100));
            Run();
        }
    }

    internal void Receive(RaftMessage message)
    {
        Node.Receive(message with { To = 1 });
        Run();
    }

    /// <summary>Makes this member the leader of the next term.</summary>
    /// <param name="voters">The members that vote for it.</param>
    internal void Lead(params ulong[] voters)
    {
        Node.Campaign();
        Run();
        foreach (ulong voter in voters)
        {
            Receive(
                new RaftMessage
                {
                    Type = MessageType.MsgVoteResp,
                    From = voter,
                    Term = Node.Term,
                }
            );
        }
    }

    internal Task<object?> Propose(string said)
    {
        Task<object?> answer = Node.ProposeAsync(Encoding.UTF8.GetBytes(said));
        Run();
        return answer;
    }

    internal static RaftErrorCode Rejection(Task task) => Assert.IsType<RaftException>(task.Exception?.InnerException).Code;

    internal sealed class WorkQueue : IRaftWorkQueue
    {
        private readonly Queue<Action> _work = new();

        internal bool IsHeld { get; set; }

        public void Post(Action work) => _work.Enqueue(work);

        internal bool Run()
        {
            bool any = false;
            while (!IsHeld && _work.TryDequeue(out Action? work))
            {
                work();
                any = true;
            }

            return any;
        }
    }
}

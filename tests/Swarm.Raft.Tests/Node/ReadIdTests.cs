// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Raft.Tests.Node;

/// <summary>Tests that a late response meant for a previous process does not complete a read in the restarted one.</summary>
public sealed class ReadIdTests
{
    [Fact]
    public void ReadBarrierAsync_AfterARestart_IsAskedUnderAnotherId()
    {
        var time = new FakeTimeProvider();
        byte[] before = AskOnce(time);
        time.Advance(TimeSpan.FromSeconds(1));
        byte[] after = AskOnce(time);

        Assert.Equal(8, before.Length);
        Assert.NotEqual(before, after);
    }

    private static byte[] AskOnce(FakeTimeProvider time)
    {
        var workQueue = new WorkQueue();
        var transport = new Transport();
        var state = RaftInitialState.Bootstrap(new ConfChange(ConfChangeType.AddNode, 1), new ConfChange(ConfChangeType.AddNode, 2));
        var node = new RaftNode(
            new RaftNodeOptions { Core = { Id = 1, Seed = 7 } },
            state,
            new RaftNodeDependencies
            {
                Storage = MemoryStorage.Of(state),
                StateMachine = new ListMachine(),
                Transport = transport,
                WorkQueues = new RaftWorkQueues(workQueue, workQueue, workQueue, workQueue),
                Time = time,
            }
        );
        node.Start();
        workQueue.Run();
        node.Receive(
            new RaftMessage
            {
                Type = MessageType.MsgHeartbeat,
                From = 2,
                To = 1,
                Term = 1,
            }
        );
        workQueue.Run();
        _ = node.ReadBarrierAsync();
        workQueue.Run();
        return Assert.Single(transport.Sent, static m => m.Type == MessageType.MsgReadIndex).Entries.Span[0].Data.ToArray();
    }

    private sealed class WorkQueue : IRaftWorkQueue
    {
        private readonly Queue<Action> _work = new();

        public void Post(Action work) => _work.Enqueue(work);

        internal void Run()
        {
            while (_work.TryDequeue(out Action? work))
            {
                work();
            }
        }
    }

    private sealed class Transport : IRaftTransport
    {
        internal List<RaftMessage> Sent { get; } = [];

        public void Send(ReadOnlySpan<RaftMessage> messages) => Sent.AddRange(messages.ToArray());

        public void SendSnapshot(RaftMessage message, Func<Stream?> open) =>
            throw new InvalidOperationException("this test sends no snapshots");
    }
}

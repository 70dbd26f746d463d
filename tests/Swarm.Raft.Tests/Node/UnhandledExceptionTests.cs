// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>Tests exceptions thrown on a member's real threads. If they went unhandled, they would crash the test process.</summary>
public sealed class UnhandledExceptionTests : IRaftTransport, IRaftObserver
{
    private readonly InvalidOperationException _bug = new("a bug");
    private readonly TaskCompletionSource<Exception> _failure = new(TaskCreationOptions.RunContinuationsAsynchronously);

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task WorkQueue_Throws_MemberStopsWithTheReason(int queue)
    {
        await using RaftNode node = Start();
        IRaftWorkQueue[] queues =
        [
            node.WorkQueues.Consensus,
            node.WorkQueues.Storage,
            node.WorkQueues.StateMachine,
            node.WorkQueues.Snapshots,
        ];

        queues[queue].Post(() => throw _bug);

        Assert.Same(_bug, await _failure.Task.WaitAsync(TestLimits.Hang));
        RaftException error = await Assert.ThrowsAsync<RaftException>(() => node.GetStatusAsync());
        Assert.Equal(RaftErrorCode.Stopped, error.Code);
        Assert.Same(_bug, error.InnerException);
        Assert.Same(_bug, (await Assert.ThrowsAsync<RaftException>(() => node.ProposeAsync(new byte[1]))).InnerException);
    }

    [Fact]
    public async Task Turn_Throws_ItsOtherRequestsAreRejected()
    {
        await using RaftNode node = Start();
        var request = new TaskCompletionSource<Task>();

        node.WorkQueues.Consensus.Post(() =>
        {
            node.Inbox.Call(() => throw _bug, null);
            request.SetResult(node.GetStatusAsync());
        });

        await Assert.ThrowsAsync<RaftException>(() => request.Task.Unwrap().WaitAsync(TestLimits.Hang));
    }

    void IRaftTransport.Send(ReadOnlySpan<RaftMessage> messages) { }

    void IRaftTransport.SendSnapshot(RaftMessage message, Func<Stream?> open) { }

    void IRaftObserver.StartedLeading(ulong term, ulong lastIndex) { }

    void IRaftObserver.StoppedLeading(ulong term) { }

    void IRaftObserver.LeaderChanged(ulong leader, ulong term) { }

    void IRaftObserver.Failed(Exception reason) => _failure.SetResult(reason);

    private RaftNode Start()
    {
        RaftInitialState initial = RaftInitialState.Bootstrap([new ConfChange(ConfChangeType.AddNode, 1)]);
        var node = new RaftNode(
            new RaftNodeOptions { Core = { Id = 1 } },
            initial,
            new RaftNodeDependencies
            {
                Storage = MemoryStorage.Of(initial),
                StateMachine = new ListMachine(),
                Transport = this,
                Observer = this,
            }
        );
        node.Start();
        return node;
    }
}

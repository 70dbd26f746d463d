// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Transport;

/// <summary>Tests that a member that can never work says why, instead of hanging or asking for a retry.</summary>
public sealed class SetupMistakeTests
{
    private static readonly RaftInitialState WithoutAddresses = RaftInitialState.Bootstrap(
        new ConfChange(ConfChangeType.AddNode, 1),
        new ConfChange(ConfChangeType.AddNode, 2)
    );

    [Fact]
    public async Task Propose_BeforeStart_NamesTheMissingCall()
    {
        await using TcpRaftTransport transport = CreateTransport(1);
        await using RaftNode node = CreateNode(WithoutAddresses, transport);

        RaftException error = await Assert.ThrowsAsync<RaftException>(() => node.ProposeAsync(new byte[1]).WaitAsync(TestLimits.Hang));

        MessageAssert.Mentions(error.Message, "Start");
    }

    [Fact]
    public async Task Propose_WithoutMembers_SuggestsBootstrapping()
    {
        await using TcpMember member = TcpMember.Join(new TcpRaftTransportOptions { Group = "test", Id = 1 });

        RaftException error = await Assert.ThrowsAsync<RaftException>(() => member.ProposeAsync("x"));

        Assert.Equal(RaftErrorCode.NotLeader, error.Code);
        MessageAssert.Mentions(error.Message, "bootstrap");
    }

    [Fact]
    public async Task Transport_WithAnotherId_IsRejected()
    {
        await using TcpRaftTransport transport = CreateTransport(2);
        await using RaftNode node = CreateNode(WithoutAddresses, transport);

        Assert.Throws<ArgumentException>(() => transport.Start(node));
    }

    [Fact]
    public async Task Voter_WithoutAnAddress_IsReported()
    {
        var problem = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        await using TcpRaftTransport transport = CreateTransport(1, text => problem.TrySetResult(text));
        await using RaftNode node = CreateNode(WithoutAddresses, transport);
        transport.Start(node);
        node.Start();
        node.Campaign();

        MessageAssert.Mentions(await problem.Task.WaitAsync(TestLimits.Hang), "member 2", "RaftAddresses.CreateChange");
    }

    private static TcpRaftTransport CreateTransport(ulong id, Action<string>? onProblem = null) =>
        new(
            new TcpRaftTransportOptions
            {
                Group = "test",
                Id = id,
                OnProblem = onProblem,
            },
            static () => RaftAddresses.Empty
        );

    private static RaftNode CreateNode(RaftInitialState initial, IRaftTransport transport) =>
        new(
            new RaftNodeOptions
            {
                Core = new RaftOptions { Id = 1, Seed = 1 },
            },
            initial,
            new RaftNodeDependencies
            {
                Storage = MemoryStorage.Of(initial),
                StateMachine = new ListMachine(),
                Transport = transport,
            }
        );
}

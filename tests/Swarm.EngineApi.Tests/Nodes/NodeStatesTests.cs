// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.EngineApi.Clusters;
using Swarm.Hosting;

namespace Swarm.EngineApi.Tests.Clusters;

public sealed class NodeStatesTests
{
    [Theory]
    [InlineData(SwarmNodeState.NoCluster, "inactive", "inactive", NodeStates.NoSwarm)]
    [InlineData(SwarmNodeState.Creating, "pending", "pending", NodeStates.Starting)]
    [InlineData(SwarmNodeState.Joining, "pending", "pending", NodeStates.Starting)]
    [InlineData(SwarmNodeState.Worker, "active", "active/worker", NodeStates.Worker)]
    [InlineData(SwarmNodeState.Manager, "active", "active/manager", NodeStates.Starting)]
    [InlineData(SwarmNodeState.Locked, "locked", "locked", NodeStates.Locked)]
    [InlineData(SwarmNodeState.Leaving, "pending", "pending", NodeStates.NoSwarm)]
    [InlineData(SwarmNodeState.Failed, "error", "error", "This node belongs to a swarm but cannot start: the disk is full")]
    public void State_WithoutAManagerPart_HasDockersWords(SwarmNodeState state, string local, string withRole, string problem)
    {
        SwarmNodeStatus status = Status(state, hasManager: false);

        Assert.Equal((local, withRole), (NodeStates.GetLocalState(status), NodeStates.GetStateAndRole(status)));
        Assert.Equal(problem, NodeStates.FindProblem(status));
    }

    [Fact]
    public void FindProblem_RunningManager_HasNone() =>
        Assert.Null(NodeStates.FindProblem(Status(SwarmNodeState.Manager, hasManager: true)));

    [Fact]
    public void FindProblem_EachOtherState_HasAText() =>
        Assert.All(Enum.GetValues<SwarmNodeState>().Where(static s => s != SwarmNodeState.Manager), static s =>
            Assert.NotEmpty(NodeStates.FindProblem(Status(s, hasManager: true))!)
        );

    private static SwarmNodeStatus Status(SwarmNodeState state, bool hasManager) =>
        new()
        {
            Phase = SwarmNodePhase.Running,
            NodeId = "n1",
            ClusterId = "c1",
            Role = NodeRole.Manager,
            HasManager = hasManager,
            HasLeader = hasManager,
            State = state,
            StateReason = "the disk is full",
        };
}

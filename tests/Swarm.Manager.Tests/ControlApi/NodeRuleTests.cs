// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.ControlApi;

public sealed class NodeRuleTests
{
    [Fact]
    public async Task NodeLastManager_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Node manager = await PutAsync(harness, "m1", NodeRole.Manager);

        UpdateNodeResponse response = await UpdateAsync(harness, manager, static s => s.Availability = NodeSpec.Types.Availability.Drain);

        Assert.Equal(NodeSpec.Types.Availability.Drain, response.Node.Spec.Availability);
    }

    [Fact]
    public async Task NodeLastManager_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Node manager = await PutAsync(harness, "m1", NodeRole.Manager);
        await PutAsync(harness, "w1", NodeRole.Worker);

        await ControlRules.NodeLastManager.RejectsAsync(() => UpdateAsync(harness, manager, static s => s.DesiredRole = NodeRole.Worker));
    }

    [Fact]
    public async Task NodeReservedManager_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "m1", NodeRole.Manager);
        Node manager = await PutAsync(harness, "m2", NodeRole.Manager);

        UpdateNodeResponse response = await UpdateAsync(harness, manager, static spec =>
        {
            Reserve(spec);
            spec.DesiredRole = NodeRole.Worker;
        });

        Assert.Equal("ci", ReservedNodes.Of(response.Node));
    }

    [Fact]
    public async Task NodeReservedManager_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Node manager = await PutAsync(harness, "m1", NodeRole.Manager);
        Node worker = (await UpdateAsync(harness, await PutAsync(harness, "w1", NodeRole.Worker), Reserve)).Node;

        await ControlRules.NodeReservedManager.RejectsAsync(() => UpdateAsync(harness, manager, Reserve));
        await ControlRules.NodeReservedManager.RejectsAsync(() =>
            UpdateAsync(harness, worker, static s => s.DesiredRole = NodeRole.Manager)
        );
    }

    [Fact]
    public async Task NodeLastManager_OldManagersAreNoMembers_Rejected()
    {
        using ControlHarness harness = await ThreeManagersAsync(1, "m1");
        await PutAsync(harness, "m2", NodeRole.Manager);

        await ControlRules.NodeLastManager.RejectsAsync(() =>
            UpdateAsync(harness, harness.State.Get<Node>("m1")!, static s => s.DesiredRole = NodeRole.Worker)
        );
    }

    [Fact]
    public async Task NodeLastManager_OtherManagerIsBeingDemoted_Rejected()
    {
        using ControlHarness harness = await ThreeManagersAsync(2, "m1 m2");
        await PutAsync(harness, "manager-that-left", NodeRole.Manager);
        await UpdateAsync(harness, harness.State.Get<Node>("m1")!, static s => s.DesiredRole = NodeRole.Worker);

        await ControlRules.NodeLastManager.RejectsAsync(() =>
            UpdateAsync(harness, harness.State.Get<Node>("m2")!, static s => s.DesiredRole = NodeRole.Worker)
        );
    }

    [Theory]
    [InlineData("m1", "m1 m2 m3")]
    [InlineData("m3", "m1 m2")]
    public async Task NodeDemoteQuorum_Accepted(string id, string reachable)
    {
        using ControlHarness harness = await ThreeManagersAsync(3, reachable);

        UpdateNodeResponse response = await UpdateAsync(harness, harness.State.Get<Node>(id)!, static s => s.DesiredRole = NodeRole.Worker);

        Assert.Equal(NodeRole.Worker, response.Node.Spec.DesiredRole);
    }

    [Theory]
    [InlineData(3, "m1", "m1 m2")]
    [InlineData(2, "m1", "m1")]
    public async Task NodeDemoteQuorum_Rejected(int managers, string id, string reachable)
    {
        using ControlHarness harness = await ThreeManagersAsync(managers, reachable);

        await ControlRules.NodeDemoteQuorum.RejectsAsync(() =>
            UpdateAsync(harness, harness.State.Get<Node>(id)!, static s => s.DesiredRole = NodeRole.Worker)
        );
    }

    [Fact]
    public async Task NodeDemoteQuorum_UnreachableManagerIsStillJoining_Accepted()
    {
        using ControlHarness harness = await ThreeManagersAsync(3, "m1 m2", learner: "m3");

        Node demoted = harness.State.Get<Node>("m2")!;
        UpdateNodeResponse response = await UpdateAsync(harness, demoted, static s => s.DesiredRole = NodeRole.Worker);

        Assert.Equal(NodeRole.Worker, response.Node.Spec.DesiredRole);
    }

    [Fact]
    public async Task NodeRemoveManager_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "w1", NodeRole.Worker);

        await RemoveAsync(harness, "w1");

        Assert.Null(harness.State.Get<Node>("w1"));
    }

    [Fact]
    public async Task RemoveNode_ThatWasToBeAManagerAndWasNeverTakenIn_IsDone()
    {
        using ControlHarness harness = await ThreeManagersAsync(3, "m1 m2 m3");
        await PutAsync(harness, "refused", NodeRole.Manager);

        await RemoveAsync(harness, "refused");

        Assert.Null(harness.State.Get<Node>("refused"));
        await ControlRules.NodeRemoveManager.RejectsAsync(() => RemoveAsync(harness, "m1", force: true));
    }

    [Fact]
    public async Task NodeRemoveManager_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "m1", NodeRole.Manager);

        await ControlRules.NodeRemoveManager.RejectsAsync(() => RemoveAsync(harness, "m1", force: true));
    }

    [Fact]
    public async Task NodeRemoveReady_Accepted()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "down", NodeRole.Worker);
        await PutAsync(harness, "forced", NodeRole.Worker, NodeStatus.Types.State.Ready);

        await RemoveAsync(harness, "down");
        await RemoveAsync(harness, "forced", force: true);

        Assert.Equal(0, harness.State.Count<Node>());
    }

    [Fact]
    public async Task NodeRemoveReady_Rejected()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "w1", NodeRole.Worker, NodeStatus.Types.State.Ready);

        await ControlRules.NodeRemoveReady.RejectsAsync(() => RemoveAsync(harness, "w1"));
    }

    [Fact]
    public async Task RemoveNode_WhileItsDemotionContinues_DoesNotRequireADemotion()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "m2", NodeRole.Worker, NodeStatus.Types.State.Ready);
        harness.Roster.Set([new ManagerMember("m2", "m2:4242", false, RaftMemberStatus.Types.Reachability.Reachable)]);

        await ControlRules.NodeRemoveReady.RejectsAsync(() => RemoveAsync(harness, "m2"));
        await ControlRules.NodeRemoveManager.RejectsAsync(() => RemoveAsync(harness, "m2", force: true));
    }

    [Fact]
    public async Task RemoveNode_BlocksItsCertificate()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await harness.PutClusterAsync();
        await PutAsync(harness, "w1", NodeRole.Worker);

        await RemoveAsync(harness, "w1");

        BlacklistedCertificate entry = harness.State.Get<Cluster>("cluster")!.BlacklistedCertificates["w1"];
        Assert.Equal(harness.Time.GetUtcNow() + TimeSpan.FromDays(90), entry.Expiry.ToDateTimeOffset());
    }

    [Fact]
    public async Task RemoveNode_AfterTheValidityWasShortened_BlocksItsOlderCertificates()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        Cluster cluster = await harness.PutClusterAsync();
        await PutAsync(harness, "w1", NodeRole.Worker);
        DateTimeOffset endOfOlder = harness.Time.GetUtcNow() + TimeSpan.FromDays(90);
        foreach (int seconds in new[] { 7200, 3600 })
        {
            ClusterSpec spec = cluster.Spec.Clone();
            spec.CaConfig = new CAConfig { NodeCertExpiry = Specs.Seconds(seconds) };
            cluster = (
                await harness.Control.UpdateCluster(
                    new UpdateClusterRequest
                    {
                        ClusterId = cluster.Id,
                        ClusterVersion = cluster.Meta.Version,
                        Spec = spec,
                    },
                    harness.Context
                )
            ).Cluster;
        }

        harness.Time.Advance(TimeSpan.FromDays(1));
        await RemoveAsync(harness, "w1");

        BlacklistedCertificate entry = harness.State.Get<Cluster>("cluster")!.BlacklistedCertificates["w1"];
        Assert.Equal(endOfOlder, entry.Expiry.ToDateTimeOffset());
    }

    [Fact]
    public async Task RemoveNode_WithMoreTasksThanALogEntryTakes_IsDone()
    {
        using ControlHarness harness = await ControlHarness.StartAsync();
        await PutAsync(harness, "w1", NodeRole.Worker);
        for (int i = 0; i < 8; i++)
        {
            await harness.PutAsync(
                new ClusterTask
                {
                    Id = "t" + i,
                    NodeId = "w1",
                    Status = new ClusterTaskStatus { State = TaskState.Running },
                    Annotations = new Annotations { Labels = { ["big"] = new string('x', 200 * 1024) } },
                }
            );
        }

        await RemoveAsync(harness, "w1");

        Assert.Null(harness.State.Get<Node>("w1"));
    }

    private static async Task<ControlHarness> ThreeManagersAsync(int managers, string reachable, string learner = "")
    {
        ControlHarness harness = await ControlHarness.StartAsync();
        var members = new List<ManagerMember>();
        foreach (string id in new[] { "m1", "m2", "m3" }.Take(managers))
        {
            await PutAsync(harness, id, NodeRole.Manager);
            members.Add(
                new ManagerMember(
                    id,
                    id + ":4242",
                    id == "m1",
                    reachable.Contains(id, StringComparison.Ordinal)
                        ? RaftMemberStatus.Types.Reachability.Reachable
                        : RaftMemberStatus.Types.Reachability.Unreachable
                )
                {
                    IsLearner = id == learner,
                }
            );
        }

        harness.Roster.Set(members);
        return harness;
    }

    private static void Reserve(NodeSpec spec) => spec.Annotations = new Annotations { Labels = { [ReservedNodes.Label] = "ci" } };

    private static Task<Node> PutAsync(
        ControlHarness harness,
        string id,
        NodeRole role,
        NodeStatus.Types.State state = NodeStatus.Types.State.Down
    ) =>
        harness.PutAsync(
            new Node
            {
                Id = id,
                Spec = new NodeSpec { DesiredRole = role, Membership = NodeSpec.Types.Membership.Accepted },
                Role = role,
                Status = new NodeStatus { State = state },
            }
        );

    private static async Task<UpdateNodeResponse> UpdateAsync(ControlHarness harness, Node node, Action<NodeSpec> change)
    {
        NodeSpec spec = node.Spec.Clone();
        change(spec);
        return await harness.Control.UpdateNode(
            new UpdateNodeRequest
            {
                NodeId = node.Id,
                NodeVersion = node.Meta.Version,
                Spec = spec,
            },
            harness.Context
        );
    }

    private static async Task RemoveAsync(ControlHarness harness, string id, bool force = false) =>
        await harness.Control.RemoveNode(new RemoveNodeRequest { NodeId = id, Force = force }, harness.Context);
}

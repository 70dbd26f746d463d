// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Scheduler.Tests;

public sealed class SetupCheckTests
{
    private static readonly Dictionary<string, Func<ServiceBuilder, ServiceBuilder>> Unsupported = new(StringComparer.Ordinal)
    {
        ["UseNetworks"] = static s => s.Publish(8080, 80),
        ["PublishOnHost(0"] = static s => s.PublishOnHost(8080, 80),
        ["MaxReplicasPerNode"] = static s => s.MaxReplicasPerNode(1),
        ["UseProcessExecutor"] = static _ => ServiceBuilder.Replicated("web", 3).Process("/bin/true"),
        ["AllowedRuntimes"] = static s => s.Container(static c => c.Runtime("runsc")),
        ["as root"] = static s => s.Container(static c => c.AllowInternet()),
        ["ReservedFor"] = static s => s.OnReservedNodes("untrusted"),
        ["lower the reservation"] = static s => s.Reserve(memory: "9g"),
        ["API 1.44"] = static s =>
            s.Configure(static spec => spec.Task.Container.Healthcheck = new() { StartInterval = new() { Seconds = 1 } }),
    };

    public static TheoryData<string> Fixes => [.. Unsupported.Keys];

    [Theory]
    [MemberData(nameof(Fixes))]
    public void Service_NeedsWhatNoNodeHas_NamesTheFix(string fix) =>
        Assert.Contains(fix, Check(Unsupported[fix](Web()), CreateNode("a")), StringComparison.Ordinal);

    [Theory]
    [MemberData(nameof(Fixes))]
    public void Service_AnotherNodeIsStarting_Waits(string fix)
    {
        Node starting = CreateNode("b", NodeState.Unknown);
        starting.Description = null;

        Assert.Null(Check(Unsupported[fix](Web()), CreateNode("a"), starting));
    }

    [Theory]
    [InlineData("16g", true)]
    [InlineData("17g", false)]
    public void Service_OtherNodeIsDown_WaitsOnlyIfThatNodeCouldRunIt(string memory, bool waits)
    {
        Node down = CreateNode("b", NodeState.Down);
        down.Description.Resources.MemoryBytes = 16L << 30;

        Assert.Equal(waits, Check(Web().Reserve(memory: memory), CreateNode("a"), down) is null);
    }

    [Theory]
    [InlineData("a", false)]
    [InlineData("b", true)]
    [InlineData("not-joined-yet", true)]
    public void Service_WithAConstraint_OnlyMatchingNodesCount(string host, bool waits)
    {
        Node large = CreateNode("b");
        large.Description.Resources.MemoryBytes = 16L << 30;

        Assert.Equal(waits, Check(Web().Reserve(memory: "9g").Constraint($"node.hostname=={host}"), CreateNode("a"), large) is null);
    }

    [Theory]
    [InlineData(true, 2, false)]
    [InlineData(true, 3, true)]
    [InlineData(false, 2, false)]
    [InlineData(false, 3, true)]
    public void Service_OneReplicaPerNode_WaitsOnlyIfEnoughNodesExist(bool hasHostPort, int count, bool waits)
    {
        ServiceSpec spec = hasHostPort ? Web().PublishOnHost(8080, 80) : Web().MaxReplicasPerNode(1);
        Node[] nodes = [CreateNode("a"), CreateNode("b", NodeState.Down), CreateNode("c")];

        Assert.Equal(waits, Check(spec, nodes[..count]) is null);
    }

    [Fact]
    public void Service_WithAHostPort_CountsOnlyNodesThatCouldRunIt()
    {
        ServiceBuilder Published() => Web().PublishOnHost(8080, 80);
        Node[] nodes = [CreateNode("a"), CreateNode("b"), CreateNode("c")];
        nodes[2].Description.Resources.MemoryBytes = 1L << 30;

        Assert.Contains("only 2 nodes", Check(Published().Reserve(memory: "2g"), nodes), StringComparison.Ordinal);
        Assert.Contains("only 1 node", Check(Published().Constraint("node.hostname==a"), nodes), StringComparison.Ordinal);
        Assert.Null(Check(Published().Constraint("node.hostname==not-joined-yet"), nodes));
    }

    [Fact]
    public void Service_EngineIsNotResponding_WaitsUnlessAccessIsDenied()
    {
        Node node = CreateNode("a");
        node.Description.Engine.Labels[NodeProblems.Label] = "no response";
        Assert.Null(Check(Unsupported["AllowedRuntimes"](Web()), node));

        node.Description.Engine.Labels[NodeProblems.GetSetupLabel(RuntimeNames.Docker)] = "denied";
        Assert.EndsWith("denied", Check(Web(), node), StringComparison.Ordinal);
    }

    [Fact]
    public void Service_RejectedAsUnsupported_FailsOnceEveryNodeHasSaidSo()
    {
        var service = new Service { Spec = Web() };
        var status = new ClusterTaskStatus
        {
            State = TaskState.Rejected,
            Message = StatusText.Create("rejected", StatusReason.Unsupported),
            Err = "not root",
        };
        ClusterTask[] tasks =
        [
            new()
            {
                Spec = service.Spec.Task,
                NodeId = "a",
                Status = status,
            },
        ];

        Assert.Null(SetupCheck.FindProblem(service, tasks, [CreateNode("a"), CreateNode("b")]));
        Assert.EndsWith("not root", SetupCheck.FindProblem(service, tasks, [CreateNode("a")]), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, TaskState.Preparing, UpdateState.Unknown, true)]
    [InlineData(1, TaskState.Preparing, UpdateState.Unknown, false)]
    [InlineData(2, TaskState.Ready, UpdateState.Unknown, false)]
    [InlineData(2, TaskState.Preparing, UpdateState.Updating, false)]
    [InlineData(2, TaskState.Preparing, UpdateState.Completed, true)]
    public void Service_ImageIsNotFound_FailsOnlyIfNothingElseCanHappen(int restarts, TaskState next, UpdateState update, bool fails)
    {
        var service = new Service
        {
            Spec = Web(),
            UpdateStatus = new UpdateStatus { State = update },
        };
        var rejected = new ClusterTask
        {
            Slot = 1,
            Annotations = new Annotations
            {
                Labels = { [TaskReplacement.RestartsLabel.Name] = TaskReplacement.RestartsLabel.Format(restarts) },
            },
            DesiredState = TaskState.Shutdown,
            Status = new() { State = TaskState.Rejected, Message = StatusText.Create("rejected", StatusReason.ImageNotFound) },
        };
        var replacement = new ClusterTask
        {
            Slot = 1,
            DesiredState = TaskState.Ready,
            Status = new() { State = next },
        };

        Assert.Same(fails ? rejected : null, SetupCheck.FindRepeatedFailure(service, [rejected, replacement]));
        Assert.Null(SetupCheck.FindRepeatedFailure(service, [rejected]));
    }

    [Fact]
    public void GlobalService_NoNodeIsEligible_NamesTheFix()
    {
        var service = new Service { Spec = Unsupported["AllowedRuntimes"](ServiceBuilder.Global("web").Image("web")) };

        Assert.Contains("AllowedRuntimes", SetupCheck.FindProblem(service, [], [CreateNode("a")]), StringComparison.Ordinal);
    }

    [Fact]
    public void PendingTask_OnlyNodeIsStillConnecting_IsNotCalledUnsuitable()
    {
        var nodes = new NodeSet();
        nodes.AddOrUpdateNode(CreateNode("a", NodeState.Unknown));

        PlacementFailure? failure = new TaskPlacer(nodes).Place([Make.Pending("t")], DateTimeOffset.UnixEpoch)[0].Failure;

        Assert.Equal(("node-not-ready=1", "1 node still connecting"), (failure?.Code, failure?.Text));
    }

    private static ServiceBuilder Web() => ServiceBuilder.Replicated("web", 3).Image("web");

    private static string? Check(ServiceSpec spec, params Node[] nodes)
    {
        var task = new ClusterTask
        {
            Spec = spec.Task,
            Endpoint = new Endpoint { Spec = spec.Endpoint },
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus { State = TaskState.Pending },
        };
        if (spec.Endpoint?.Ports is [{ PublishMode: PortConfig.Types.PublishMode.Ingress }])
        {
            task.Networks.Add(new NetworkAttachment { Network = new Network { DriverState = new Driver { Name = "overlay" } } });
        }

        return SetupCheck.FindProblem(new Service { Spec = spec }, [task], nodes);
    }

    private static Node CreateNode(string id, NodeState state = NodeState.Ready) =>
        new()
        {
            Id = id,
            Spec = new NodeSpec(),
            Status = new NodeStatus { State = state },
            Description = new NodeDescription
            {
                Hostname = id,
                Resources = new Resources { MemoryBytes = 8L << 30 },
                Engine = new EngineDescription
                {
                    EngineVersion = "20.10.24",
                    Labels = { [EngineFeature.VersionLabel] = "1.41" },
                    Plugins =
                    {
                        new PluginDescription { Type = RuntimeNames.PluginType, Name = RuntimeNames.Docker },
                    },
                },
            },
        };
}

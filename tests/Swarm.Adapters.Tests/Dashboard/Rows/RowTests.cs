// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Rows;
using Swarm.Dashboard.Tests.Support;

namespace Swarm.Dashboard.Tests.Rows;

public sealed class RowTests
{
    private readonly Service _service = Samples.Service("web", 2);

    [Fact]
    public void Service_AtZero_SleepsOnlyWithAutoscaling()
    {
        Service service = Samples.Service("web", 0);
        Assert.False(ServiceRows.Create(service, []).IsSleeping);

        service.Spec.Annotations.Labels[ScaledReplicas.RangeLabel] = "0..3";
        service.Spec.Annotations.Labels[GatewayLabels.Host] = "a.test,b.test";
        service.Spec.Annotations.Labels[GatewayLabels.Port] = "80";
        ServiceRow row = ServiceRows.Create(service.WithSpec(ScaledReplicas.WithChosen(service.Spec, 0)), []);

        Assert.Equal((true, "a.test, b.test"), (row.IsSleeping, row.Hosts));
    }

    [Fact]
    public void Task_HasTheNewSpecDuringACanary_IsMarked()
    {
        Service next = _service.WithSpec(_service.Spec.WithTask(_service.Spec.Task.WithForceUpdate(1)));
        ClusterTask[] tasks = [Samples.Task(next, 1).WithSpec(next.Spec.Task), Samples.Task(_service, 2).WithSpec(_service.Spec.Task)];
        var waits = new UpdateStatus
        {
            State = UpdateStatus.Types.UpdateState.Updating,
            Message = StatusText.Create(StatusReason.CanariesAwaitingPromotion),
        };

        Assert.Equal([true, false], TaskRows.Create(next.WithUpdateStatus(waits), tasks).Select(static r => r.IsCanary));
        Assert.DoesNotContain(TaskRows.Create(next, tasks), static r => r.IsCanary);
    }

    [Fact]
    public void Task_WithAReplacement_HasNoRowAfterItsEnd()
    {
        ClusterTask failed = Samples.Task(_service, 1, state: TaskState.Failed, desired: TaskState.Shutdown, error: "exit code 3");
        ClusterTask next = Samples.Task(_service, 1, state: TaskState.Starting, age: 1);

        TaskRow row = Assert.Single(TaskRows.Create(_service, [failed, next]));

        Assert.Equal((next.Id, "starting", "previous task: exit code 3"), (row.Id, row.State, row.Reason));
    }

    [Fact]
    public void Task_ThatStops_HasARowUntilItsEnd()
    {
        ClusterTask old = Samples.Task(_service, 1, desired: TaskState.Shutdown);
        ClusterTask next = Samples.Task(_service, 1, state: TaskState.Ready, desired: TaskState.Ready, age: 1);

        Assert.Equal([(old.Id, true), (next.Id, false)], TaskRows.Create(_service, [old, next]).Select(r => (r.Id, r.IsStopping)));
    }

    [Fact]
    public void Task_WithoutAReplacement_KeepsItsRow_UnlessItsSlotIsNotNeeded()
    {
        ClusterTask failed = Samples.Task(_service, 2, state: TaskState.Failed, desired: TaskState.Shutdown, error: "no memory");

        Assert.Equal("no memory", Assert.Single(TaskRows.Create(_service, [failed])).Reason);
        Assert.Empty(TaskRows.Create(Samples.Service("web", 1), [failed]));
        Assert.Empty(TaskRows.Create(null, [failed]));
    }

    [Fact]
    public void Task_FirstOfAJobOnAnotherNode_ReplacesTheFailedTask()
    {
        Service job = Samples.Service("import", 1);
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1, MaxConcurrent = 1 };
        ClusterTask failed = Samples.Task(job, 0, node: 1, state: TaskState.Failed, desired: TaskState.Shutdown, error: "exit code 3");
        ClusterTask next = Samples.Task(job, 0, node: 2, age: 1);

        Assert.Equal(next.Id, Assert.Single(TaskRows.Create(job, [failed, next])).Id);
    }

    [Fact]
    public void Task_ThatWaits_SaysWhy()
    {
        ClusterTask task = Samples.Task(_service, 1, node: 0, state: TaskState.Pending, error: "no suitable node");

        TaskRow row = Assert.Single(TaskRows.Create(_service, [task]));

        Assert.Equal(("pending", "no suitable node", null), (row.State, row.Reason, row.Node));
    }

    [Fact]
    public void Service_HasItsWorkPortsAndStack()
    {
        Service service = Samples.Service("web", 1);
        service.Spec.Task.Container.Image = "nginx:1.29@sha256:abc";
        service.Spec.Annotations.Labels["com.docker.stack.namespace"] = "shop";
        service.Endpoint = new Endpoint
        {
            Ports =
            {
                new PortConfig { PublishedPort = 8080, TargetPort = 80 },
                new PortConfig
                {
                    TargetPort = 53,
                    Protocol = PortConfig.Types.Protocol.Udp,
                    PublishMode = PortConfig.Types.PublishMode.Host,
                },
            },
        };

        ServiceRow row = ServiceRows.Create(service, []);

        Assert.Equal(("replicated", "nginx:1.29", "converging", "shop"), (row.Mode, row.Work, row.Phase, row.Stack));
        Assert.Equal("8080→80/tcp, 53/udp (host mode)", row.Ports);
        Assert.True(row.HasImage);
        service.Spec.Task = new TaskSpec { Generic = new GenericRuntimeSpec { Kind = "inproc" } };
        Assert.False(ServiceRows.Create(service, []).HasImage);
    }

    [Fact]
    public void Work_OfAProcess_IsItsProgram()
    {
        var generic = new GenericRuntimeSpec { Kind = "process", Payload = Any.Pack(new ProcessSpec { Command = "/bin/web" }) };

        Assert.Equal("/bin/web", new TaskSpec { Generic = generic }.GetWorkName());
        Assert.Equal("inproc", new TaskSpec { Generic = new GenericRuntimeSpec { Kind = "inproc" } }.GetWorkName());
        var work = new GenericRuntimeSpec { Kind = "inproc", Payload = Any.Pack(new InProcessSpec { Name = "mailer" }) };
        Assert.Equal("mailer", new TaskSpec { Generic = work }.GetWorkName());
        Assert.Equal("", SwarmObjectExtensions.GetWorkName(null));
    }

    [Fact]
    public void Node_ShowsItsNextRoleAndItsProblem()
    {
        Node node = Samples.Node(1);
        node.Spec.DesiredRole = NodeRole.Manager;
        node.Spec.Annotations = new Annotations { Labels = { ["zone"] = "b", ["ssd"] = "" } };
        node.Status = new NodeStatus { State = NodeStatus.Types.State.Down, Message = "heartbeat failure" };

        NodeRow row = NodeRows.Create(node, manager: null);

        Assert.Equal(("node-1", "worker", "manager", "down", "active"), (row.Name, row.Role, row.NextRole, row.State, row.Availability));
        Assert.Equal(("heartbeat failure", "ssd, zone=b"), (row.Problem, row.Labels));
    }

    /// <summary>A node that cannot join the managers gets the role, but never becomes a member of their Raft group.</summary>
    [Fact]
    public void Node_ThatHasNotJoinedTheManagers_IsAWorker()
    {
        Node node = Samples.Node(1, isManager: true);

        NodeRow before = NodeRows.Create(node, manager: null);
        NodeRow joining = NodeRows.Create(node, new ManagerStatus { Reachability = RaftMemberStatus.Types.Reachability.Unknown });
        NodeRow after = NodeRows.Create(
            node,
            new ManagerStatus { Leader = true, Reachability = RaftMemberStatus.Types.Reachability.Reachable }
        );

        Assert.Equal(("worker", "manager"), (before.Role, before.NextRole));
        Assert.Equal(("worker", "manager"), (joining.Role, joining.NextRole));
        Assert.Equal(("manager", null, true), (after.Role, after.NextRole, after.IsLeader));
    }

    [Fact]
    public void Usage_IsAddedUpByNodeAndService()
    {
        TaskUsage[] tasks =
        [
            new()
            {
                TaskId = "a",
                ServiceId = "web",
                NodeId = "n1",
                NanoCpus = 1_500_000_000,
                MemoryBytes = 10,
            },
            new()
            {
                TaskId = "b",
                ServiceId = "web",
                NodeId = "n2",
                NanoCpus = 250_000_000,
                MemoryBytes = 20,
            },
            new()
            {
                TaskId = "c",
                NodeId = "n2",
                NanoCpus = 250_000_000,
                MemoryBytes = 30,
            },
        ];

        UsageState usage = UsageRows.Create(tasks, []);

        Assert.Equal([new UsageRow("n1", 1.5, 10), new UsageRow("n2", 0.5, 50)], usage.Nodes);
        Assert.Equal([new UsageRow("web", 1.75, 30)], usage.Services);
    }
}

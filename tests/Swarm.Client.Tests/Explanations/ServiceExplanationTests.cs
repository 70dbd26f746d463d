// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Client.Tests.Explanations;

/// <summary>Tests the <c>service why</c> and <c>task why</c> explanations.</summary>
public sealed class ServiceExplanationTests
{
    private const long GiB = 1L << 30;

    private static readonly DateTimeOffset _now = TestManager.Now;

    [Fact]
    public void Of_NoNodeFits_ShowsTheReasonOfEachNodeWithAmounts()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Resources = Reserve(8 * GiB, 1.5m);
        service.Spec.Task.Placement = new Placement { Constraints = { "node.labels.disk==ssd" } };
        Node drained = CreateNode("n3", 16 * GiB);
        drained.Spec.Availability = NodeSpec.Types.Availability.Drain;
        Node slow = CreateNode("n4", 16 * GiB);
        slow.Spec.Annotations = new Annotations { Labels = { ["disk"] = "hdd" } };
        Service other = new() { Id = "s2", Spec = TestObjects.Spec("other") };
        other.Spec.Task.Resources = Reserve(1 * GiB, 1);
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");

        ServiceExplanation story = ServiceExplanation.Of(
            service,
            [waiting, TestObjects.Task("o", other)],
            [CreateNode("n1", 4 * GiB), CreateNode("n2", 16 * GiB), drained, slow],
            _now
        );

        SlotExplanation slot = Assert.Single(story.Slots);
        Assert.Equal("0 of 1 task is running", story.Summary);
        Assert.Equal(("web.1", SlotCondition.Waiting), (slot.Name, slot.Condition));
        MessageAssert.Mentions(slot.Summary, "waiting", "none of the 4 nodes");
        Assert.Equal(
            [
                "host-n1: 1.5 CPUs needed, 1 free; 8 GiB of memory needed, 3 GiB free; does not meet node.labels.disk==ssd",
                "host-n2: does not meet node.labels.disk==ssd",
                "host-n3: is drained",
                "host-n4: does not meet node.labels.disk==ssd",
            ],
            slot.IneligibleNodes.Select(static o => $"{o.Node}: {o.Text}")
        );
        Assert.Equal(PlacementReason.ConstraintNotMet, slot.IneligibleNodes[1].Reason);
        Assert.Contains("--label-add", slot.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Of_AnActiveNodeWithAFullDisk_DoesNotCallItDrained()
    {
        Service service = new() { Id = "s1", Spec = TestObjects.Spec("web") };
        Node full = CreateNode("n1", 4 * GiB);
        full.Description.Engine = new EngineDescription
        {
            Labels = { [Core.Internal.NodeProblems.EngineFullLabel] = "true", [Core.Internal.NodeProblems.Label] = "the disk is full" },
        };

        ServiceExplanation story = ServiceExplanation.Of(
            service,
            [TestObjects.Task("a", service, 1, TaskState.Pending, node: "")],
            [full],
            _now
        );

        Assert.Equal("takes no new tasks: the disk is full", Assert.Single(story.Slots[0].IneligibleNodes).Text);
    }

    [Theory]
    [InlineData("node.role==worker", "swarmctl node demote NODE")]
    [InlineData("node.role!=manager", "swarmctl node demote NODE")]
    [InlineData("node.labels.disk==ssd", "--label-add KEY=VALUE")]
    [InlineData("node.labels.disk!=hdd", "--label-rm KEY")]
    [InlineData("engine.labels.gpu==true", "Change a container engine")]
    [InlineData("node.hostname==db-1", "Add a node that meets node.hostname==db-1")]
    [InlineData("node.platform.arch==arm64", "Add a node that meets node.platform.arch==arm64")]
    [InlineData("node.ip==10.0.0.5", "Add a node that meets node.ip==10.0.0.5")]
    [InlineData("node.id==other", "Add a node that meets node.id==other")]
    [InlineData("node.rol==worker", "Fix the constraint key node.rol")]
    public void Of_ConstraintNotMet_AdvisesWhatHelpsForItsKind(string constraint, string advice)
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Placement = new Placement { Constraints = { constraint } };
        Node manager = CreateNode("n1", GiB);
        manager.Role = NodeRole.Manager;
        manager.Spec.Annotations = new Annotations { Labels = { ["disk"] = "hdd" } };
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [waiting], [manager], _now).Slots);

        Assert.Contains(advice, slot.Advice, StringComparison.Ordinal);
        Assert.EndsWith(", or change the constraints", slot.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Of_OnlyManagerNeeded_AdvisesToPromoteANode()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Placement = new Placement { Constraints = { "node.role==manager" } };
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [waiting], [CreateNode("n1", GiB)], _now).Slots);

        Assert.StartsWith("Promote a node with \"swarmctl node promote NODE\"", slot.Advice, StringComparison.Ordinal);
    }

    // Such a task has no output.
    [Theory]
    [InlineData(TaskState.Rejected, "invalid mount config for type \"bind\": bind source path does not exist: /srv")]
    [InlineData(TaskState.Failed, "starting container failed: exec: \"serve\": executable file not found in $PATH")]
    public void Of_TaskNeverStarted_DoesNotAdviseToReadItsOutput(TaskState state, string error)
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask failed = TestObjects.Replaced(TestObjects.Task("a", service, state: state, err: error), 60);
        failed.Status.Container = new ContainerStatus { ContainerId = "c" };
        ClusterTask next = TestObjects.Created(TestObjects.Task("b", service, state: TaskState.Preparing), 2);

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [failed, next], [CreateNode("n1", GiB)], _now).Slots);

        Assert.Equal("", slot.Advice);
        Assert.Contains(error, Assert.Single(slot.Attempts).Text, StringComparison.Ordinal);
    }

    // The slot's two tasks cannot run at the same time.
    [Theory]
    [InlineData(UpdateConfig.Types.UpdateOrder.StartFirst, true)]
    [InlineData(UpdateConfig.Types.UpdateOrder.StopFirst, false)]
    public void Of_NewTaskNeedsThePlaceOfTheOldTask_AdvisesToStopTheOldTaskFirst(UpdateConfig.Types.UpdateOrder order, bool isAdvised)
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Placement = new Placement { MaxReplicas = 1 };
        service.Spec.Update = new UpdateConfig { Order = order };
        service.UpdateStatus = new UpdateStatus { State = UpdateStatus.Types.UpdateState.Updating };
        ClusterTask old = TestObjects.Created(TestObjects.Task("a", service), 60);
        ClusterTask next = TestObjects.Created(TestObjects.Task("b", service, 1, TaskState.Pending, node: ""), 2);

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [old, next], [CreateNode("n1", GiB)], _now).Slots);

        Assert.StartsWith("Add a node, or allow more tasks with --replicas-max-per-node", slot.Advice, StringComparison.Ordinal);
        Assert.Equal(
            isAdvised,
            slot.Advice.EndsWith(
                "\"swarmctl service update web --update-order stop-first\" " + "(in C#: ServiceBuilder.Update)",
                StringComparison.Ordinal
            )
        );
    }

    [Theory]
    [InlineData(StatusReason.ImageDenied, "run \"docker login\"")]
    [InlineData(StatusReason.ImageDenied, "service update web --with-registry-auth")]
    [InlineData(StatusReason.ImageMissing, "Push the image")]
    public void Of_ImageCannotBePulled_AdvisesWhatHelpsForTheError(StatusReason reason, string advice)
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask failed = TestObjects.Replaced(TestObjects.Task("a", service, state: TaskState.Rejected, err: "any words"), 60);
        failed.Status.Message = StatusText.Create("rejected", reason);
        failed.ServiceAnnotations = service.Spec.Annotations;
        ClusterTask next = TestObjects.Created(TestObjects.Task("b", service, state: TaskState.Preparing), 2);

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [failed, next], [CreateNode("n1", GiB)], _now).Slots);

        Assert.Contains(advice, slot.Advice, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(TaskState.Assigned, TaskState.Running, "has not started on host-n1 yet, and the node is retrying: the disk is full")]
    [InlineData(TaskState.Preparing, TaskState.Running, "has not started on host-n1 yet, and the node is retrying: the disk is full")]
    [InlineData(TaskState.Running, TaskState.Shutdown, "is stopping on host-n1, but has not exited yet: the disk is full")]
    public void Of_NodeRepeatsAStep_ShowsItsError(TaskState state, TaskState desired, string summary)
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask task = TestObjects.Task("a", service, state: state, err: "the disk is full");
        task.DesiredState = desired;

        Assert.Equal(summary, Assert.Single(ServiceExplanation.Of(service, [task], [CreateNode("n1", GiB)], _now).Slots).Summary);
    }

    // The service's local volumes are on this node.
    [Fact]
    public void Of_OnlyNodeWithTheLabelIsDown_AdvisesToBringItBack()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Placement = new Placement { Constraints = { "node.labels.db==true" } };
        Node down = CreateNode("n1", GiB);
        down.Spec.Annotations = new Annotations { Labels = { ["db"] = "true" } };
        down.Status = new NodeStatus { State = NodeStatus.Types.State.Down };
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");

        SlotExplanation slot = Assert.Single(
            ServiceExplanation.Of(service, [waiting], [down, CreateNode("n2", GiB), CreateNode("n3", GiB)], _now).Slots
        );

        Assert.StartsWith("Bring host-n1 back", slot.Advice, StringComparison.Ordinal);
    }

    // Only the machine's old node has the label, and that node will never return.
    [Fact]
    public void Of_MachineWithTheLabelJoinedAgain_AdvisesToAddTheLabel()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Placement = new Placement { Constraints = { "node.labels.db==true" } };
        Node former = CreateNode("n1", GiB),
            next = CreateNode("n2", GiB);
        former.Spec.Annotations = new Annotations { Labels = { ["db"] = "true" } };
        former.Status = new NodeStatus { State = NodeStatus.Types.State.Down };
        next.Description.Hostname = former.Description.Hostname;
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [waiting], [former, next], _now).Slots);

        Assert.StartsWith("Add the missing label to a node", slot.Advice, StringComparison.Ordinal);
        Assert.Equal("n2", Assert.Single(slot.IneligibleNodes).NodeId);
    }

    [Fact]
    public void Of_OnlyNodeWithTheLabelHasNotDescribedItself_AdvisesToWait()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Resources = Reserve(GiB, 0.05m);
        service.Spec.Task.Placement = new Placement { Constraints = { "node.labels.db==true", "node.platform.os==linux" } };
        Node returning = CreateNode("n1", GiB);
        returning.Spec.Annotations = new Annotations { Labels = { ["db"] = "true" } };
        returning.Description = new NodeDescription { Hostname = "host-n1" };
        Node other = CreateNode("n2", GiB);
        other.Description = new NodeDescription { Hostname = "host-n2" };
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");

        SlotExplanation slot = Assert.Single(
            ServiceExplanation.Of(service, [waiting], [returning, other, CreateNode("n3", GiB)], _now).Slots
        );

        MessageAssert.Mentions(slot.IneligibleNodes[0].Text, "not reported", "capabilities");
        Assert.StartsWith("does not meet node.labels.db==true", slot.IneligibleNodes[1].Text, StringComparison.Ordinal);
        Assert.StartsWith("Wait for the node to report its capabilities", slot.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Of_PortAndGenericResources_AreNamed()
    {
        Service service = TestObjects.Service(replicas: 2);
        service.Spec.Task.Resources = new ResourceRequirements
        {
            Reservations = new Resources
            {
                Generic =
                {
                    new GenericResource
                    {
                        DiscreteResourceSpec = new() { Kind = "gpu", Value = 2 },
                    },
                },
            },
        };
        Node withGpu = CreateNode("n2", GiB);
        withGpu.Description.Resources.Generic.Add(
            new GenericResource
            {
                DiscreteResourceSpec = new() { Kind = "gpu", Value = 2 },
            }
        );
        var port = new PortConfig
        {
            PublishedPort = 8080,
            TargetPort = 80,
            PublishMode = PortConfig.Types.PublishMode.Host,
        };
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");
        waiting.Endpoint = new Endpoint { Ports = { port } };
        ClusterTask other = TestObjects.Task("o", new Service { Id = "s2", Spec = TestObjects.Spec("other") }, node: "n2");
        other.Endpoint = new Endpoint { Ports = { port } };

        SlotExplanation slot = Assert.Single(
            ServiceExplanation.Of(service, [waiting, other], [CreateNode("n1", GiB), withGpu], _now).Slots
        );

        Assert.Equal(["2 gpu needed, none free", "port 8080/tcp is already in use"], slot.IneligibleNodes.Select(static o => o.Text));
    }

    [Fact]
    public void Of_NodeThatCannotConnectTasks_ShowsWhatIsMissingThere()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, node: "");
        waiting.Networks.Add(
            new NetworkAttachment
            {
                Network = new Network
                {
                    Id = "net1",
                    DriverState = new Driver { Name = "overlay" },
                },
                Addresses = { "10.0.1.3/24" },
            }
        );
        Node old = CreateNode("n1", GiB),
            plain = CreateNode("n2", GiB);
        old.Description.Engine = new EngineDescription
        {
            Plugins = { NetworkObjects.DescribeDriver("host") },
            Labels = { [NodeProblems.NetworkLabel] = "the kernel has no VXLAN." },
        };
        plain.Description.Engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver("host") } };

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [waiting], [old, plain], _now).Slots);

        Assert.Equal("cannot connect tasks to networks: the kernel has no VXLAN", slot.IneligibleNodes[0].Text);
        Assert.Contains("no network driver overlay", slot.IneligibleNodes[1].Text, StringComparison.Ordinal);
    }

    [Fact]
    public void Of_PublishedPortOfAnotherProgram_NamesTheNodeAndTheReason()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Endpoint = new Endpoint
        {
            Ports =
            {
                new PortConfig { TargetPort = 80, PublishedPort = 8080 },
            },
        };
        Node[] nodes = [CreateNode("n1", GiB), CreateNode("n2", GiB)];
        Array.ForEach(nodes, static n =>
            n.Description.Engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver("overlay") } }
        );
        nodes[1].Description.Engine.Labels[NodeProblems.GetPortLabel(8080, "tcp")] = "another program uses it. Stop that program";

        ServiceExplanation story = ServiceExplanation.Of(service, [TestObjects.Task("a", service)], nodes, _now);

        Assert.Equal(
            "port 8080/tcp is not published on host-n2: another program uses it. Stop that program",
            Assert.Single(story.PortProblems)
        );
    }

    /// <summary>The tasks are running but cannot reach each other.</summary>
    [Fact]
    public void Of_NodeWhoseNetworksDoNotWork_SaysWhatTheNodeReports()
    {
        Service service = TestObjects.Service(replicas: 2);
        Node[] nodes = [CreateNode("n1", GiB), CreateNode("n2", GiB), CreateNode("n3", GiB)];
        Array.ForEach(nodes, static n =>
            n.Description.Engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver("overlay") } }
        );
        nodes[1].Description.Engine.Labels[NodeProblems.NetworkLabel] = "this kernel does not support ESP";
        nodes[2].Description.Engine.Labels[NodeProblems.Label] = "the disk is full";

        ServiceExplanation story = ServiceExplanation.Of(
            service,
            [TestObjects.Task("a", service, 1, node: "n1"), TestObjects.Task("b", service, 2, node: "n2")],
            nodes,
            _now
        );

        Assert.Equal("on host-n2, this kernel does not support ESP", Assert.Single(story.NodeProblems));
    }

    [Fact]
    public void Of_NodesWouldFitButTheManagerHasAnotherReason_ShowsThatReason()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask waiting = TestObjects.Task("a", service, 1, TaskState.Pending, "", "no suitable node (no license on 1 node)");

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [waiting], [CreateNode("n1", GiB)], _now).Slots);

        Assert.Equal("is waiting for a node: no suitable node (no license on 1 node)", slot.Summary);
        Assert.Empty(slot.IneligibleNodes);
    }

    [Fact]
    public void Of_RepeatedFailures_AreOneAttempt()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask[] failed = Array.ConvertAll(["a", "b", "c"], (string id) =>
            TestObjects.Replaced(TestObjects.Task(id, service, state: TaskState.Failed, err: "exit 3"), 60)
        );
        Array.ForEach(failed, static t => t.Status.Container = new ContainerStatus { ExitCode = 3 });
        ClusterTask next = TestObjects.Created(TestObjects.Task("d", service, state: TaskState.Starting), 2);

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [.. failed, next], [CreateNode("n1", GiB)], _now).Slots);

        Assert.Equal((SlotCondition.Starting, "is starting on host-n1"), (slot.Condition, slot.Summary));
        Assert.Equal(new SlotAttempt("c", "failed on host-n1: exit 3", _now, 3) { HasFailed = true }, Assert.Single(slot.Attempts));

        // The dashboard replaces these words with a link.
        Assert.Contains("with \"swarmctl task logs c\"", slot.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Of_ManyRestartsInARow_IsACrashLoop()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask task = TestObjects.Task("a", service);
        task.Annotations = new Annotations { Labels = { [TaskReplacement.RestartsLabel.Name] = "5" } };

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [task], [CreateNode("n1", GiB)], _now).Slots);

        Assert.Equal(SlotCondition.CrashLoop, slot.Condition);
        MessageAssert.Mentions(slot.Summary, "5 times", "running on host-n1");
    }

    [Fact]
    public void Of_TaskIsNotRestarted_ShowsTheSetting()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.Spec.Task.Restart = new RestartPolicy { Condition = Condition.None };

        SlotExplanation slot = Assert.Single(
            ServiceExplanation
                .Of(
                    service,
                    [TestObjects.Replaced(TestObjects.Task("a", service, state: TaskState.Failed, err: "exit 3"), 60)],
                    [CreateNode("n1", GiB)],
                    _now
                )
                .Slots
        );

        Assert.Equal(SlotCondition.Stopped, slot.Condition);
        MessageAssert.Mentions(slot.Summary, "host-n1", "not be restarted", "'none'", "exit 3");
    }

    [Theory]
    [InlineData(0, "", "is prepared on host-n1 and will start in 3 s, after its restart delay")]
    [InlineData(0, "database,cache", "is prepared on host-n1 and will start after database and cache")]
    [InlineData(1, "", "is prepared on host-n1 and will start once the previous task has stopped")]
    public void Of_PreparedTask_ShowsWhatItWaitsFor(int others, string after, string summary)
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask task = TestObjects.Created(TestObjects.Task("b", service, state: TaskState.Ready), 2);
        task.DesiredState = TaskState.Ready;
        task.Annotations = new Annotations();
        if (after.Length > 0)
        {
            task.Annotations.Labels[TaskSettings.StartAfterLabel] = after;
        }

        ClusterTask old = TestObjects.Created(TestObjects.Task("a", service), 60);
        old.DesiredState = TaskState.Shutdown;

        SlotExplanation slot = Assert.Single(
            ServiceExplanation.Of(service, [task, .. Enumerable.Repeat(old, others)], [CreateNode("n1", GiB)], _now).Slots
        );

        Assert.Equal((SlotCondition.Waiting, summary), (slot.Condition, slot.Summary));
        Assert.Equal(_now - TimeSpan.FromSeconds(2), slot.Since);
    }

    [Fact]
    public void Of_WaitsForAJobThatFailedForGood_SaysHowToRunItAgain()
    {
        Service job = new() { Id = "s2", Spec = TestObjects.Spec("import") };
        job.Spec.ReplicatedJob = new ReplicatedJob { TotalCompletions = 1, MaxConcurrent = 1 };
        job.Spec.Task.Restart = new RestartPolicy { Condition = Condition.None };
        job.JobStatus = BatchJobRuns.StartNext(job, Timestamp.FromDateTimeOffset(_now));
        ClusterTask failed = TestObjects.Replaced(TestObjects.Task("j", job, 0, TaskState.Failed, err: "exit 3"), 60);
        failed.JobIteration = job.JobStatus.JobIteration;

        SlotExplanation slot = ExplainWaiting("import", [job], [failed]);

        MessageAssert.Mentions(slot.Summary, "prepared on host-n1", "batch job import", "import.0 failed", "'none'", "exit 3");
        MessageAssert.Mentions(slot.Advice, "swarmctl service update import --force", "Task.ForceUpdate");
        failed.Status.State = TaskState.Running;
        failed.DesiredState = TaskState.Complete;
        Assert.Equal("is prepared on host-n1 and will start after import", ExplainWaiting("import", [job], [failed]).Summary);
    }

    [Fact]
    public void Of_WaitsForAServiceWithoutTasks_SaysWhatIsMissing()
    {
        Service database = new() { Id = "s2", Spec = TestObjects.Spec("database", replicas: 0) };

        Assert.EndsWith(
            "it is waiting for service database, which has 0 replicas",
            ExplainWaiting("database", [database], []).Summary,
            StringComparison.Ordinal
        );
        Assert.EndsWith(
            "it is waiting for service cache, which does not exist",
            ExplainWaiting("cache", [database], []).Summary,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Of_WaitsForAServiceThatWaitsItself_NamesThisService()
    {
        Service database = new() { Id = "s2", Spec = TestObjects.Spec("database", replicas: 1) };
        ClusterTask waiting = TestObjects.Task("d", database, 1, TaskState.Pending, err: "its data is on n2");

        SlotExplanation slot = ExplainWaiting("database", [database], [waiting]);

        MessageAssert.Mentions(slot.Summary, "service database", "no running task");
        MessageAssert.Mentions(slot.Advice, "swarmctl service why database", "Services.ExplainAsync");
    }

    [Fact]
    public void Of_UpdateWasRolledBack_DoesNotAdviseAnotherRollback()
    {
        Service service = TestObjects.Service(replicas: 1);
        service.UpdateStatus = new UpdateStatus { State = UpdateStatus.Types.UpdateState.RollbackCompleted };

        string advice = ServiceExplanation.Of(service, [TestObjects.Task("a", service)], [CreateNode("n1", GiB)], _now).Advice;

        MessageAssert.Mentions(advice, "swarmctl service diff web", "GetHistoryAsync", "swarmctl service update web", "UpdateAsync");
        Assert.DoesNotContain("swarmctl service rollback", advice, StringComparison.Ordinal);
        service.UpdateStatus.State = UpdateStatus.Types.UpdateState.Paused;
        service.PreviousSpec = TestObjects.Spec("web");
        advice = ServiceExplanation.Of(service, [TestObjects.Task("a", service)], [CreateNode("n1", GiB)], _now).Advice;
        Assert.Contains("swarmctl service rollback web", advice, StringComparison.Ordinal);
    }

    [Fact]
    public void Of_GlobalService_ShowsNodesWithoutATask()
    {
        Service service = TestObjects.Service();
        service.Spec.Global = new GlobalService();
        service.Spec.Task.Placement = new Placement { Constraints = { "node.labels.disk==ssd" } };
        Node fast = CreateNode("n1", GiB);
        fast.Spec.Annotations = new Annotations { Labels = { ["disk"] = "ssd" } };

        ServiceExplanation story = ServiceExplanation.Of(service, [TestObjects.Task("a", service, 0)], [fast, CreateNode("n2", GiB)], _now);

        Assert.Equal("web.host-n1", Assert.Single(story.Slots).Name);
        Assert.Equal("does not meet node.labels.disk==ssd", Assert.Single(story.MissingNodes).Text);
    }

    [Fact]
    public void Of_SlotOfAServiceThatWasScaledDown_IsLeftOut()
    {
        Service service = TestObjects.Service(replicas: 1);

        ServiceExplanation story = ServiceExplanation.Of(
            service,
            [TestObjects.Task("a", service), TestObjects.Replaced(TestObjects.Task("b", service, 2, TaskState.Shutdown), 60)],
            [CreateNode("n1", GiB)],
            _now
        );

        Assert.Equal("web.1", Assert.Single(story.Slots).Name);
    }

    [Fact]
    public void OfTask_EarlierTask_ExplainsTheCompleteSlot()
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask old = TestObjects.Replaced(TestObjects.Task("a", service, state: TaskState.Rejected, err: "no such image"), 60);
        ClusterTask current = TestObjects.Created(TestObjects.Task("b", service), 2);

        SlotExplanation story = ServiceExplanation.OfTask(old, service, [old, current], [CreateNode("n1", GiB)], _now);

        Assert.Equal(("b", "is running on host-n1"), (story.TaskId, story.Summary));
        Assert.Equal("was rejected on host-n1: no such image", Assert.Single(story.Attempts).Text);
    }

    [Theory]
    [InlineData(0UL, "was stopped on host-n1")]
    [InlineData(1UL, "was replaced by an update on host-n1")]
    public void Of_NextTaskHasANewVersion_NamesTheUpdateOnlyIfTheTaskChanged(ulong forceUpdate, string expected)
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask old = TestObjects.Replaced(TestObjects.Task("a", TestObjects.Service(replicas: 1), state: TaskState.Shutdown), 60);
        service.SpecVersion = new ObjectVersion { Index = 6 };
        service.Spec.Task.ForceUpdate = forceUpdate;
        ClusterTask next = TestObjects.Created(TestObjects.Task("b", service), 2);

        SlotExplanation slot = Assert.Single(ServiceExplanation.Of(service, [old, next], [CreateNode("n1", GiB)], _now).Slots);

        Assert.Equal(expected, Assert.Single(slot.Attempts).Text);
    }

    // Explains a prepared task that must wait for another service.
    private static SlotExplanation ExplainWaiting(string after, Service[] services, ClusterTask[] tasks)
    {
        Service service = TestObjects.Service(replicas: 1);
        ClusterTask task = TestObjects.Created(TestObjects.Task("w", service, state: TaskState.Ready), 2);
        task.DesiredState = TaskState.Ready;
        task.Annotations = new Annotations { Labels = { [TaskSettings.StartAfterLabel] = after } };
        return Assert.Single(ServiceExplanation.Of(service, [task, .. tasks], [CreateNode("n1", GiB)], _now, [service, .. services]).Slots);
    }

    private static ResourceRequirements Reserve(long bytes, decimal cpus) =>
        new()
        {
            Reservations = new Resources { MemoryBytes = bytes, NanoCpus = (long)(cpus * 1_000_000_000) },
        };

    private static Node CreateNode(string id, long bytes)
    {
        Node node = TestObjects.Node(id, "host-" + id);
        node.Description.Resources = new Resources { MemoryBytes = bytes, NanoCpus = 2_000_000_000 };
        return node;
    }
}

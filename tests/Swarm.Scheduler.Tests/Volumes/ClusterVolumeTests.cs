// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;
using MountType = Swarm.Api.Mount.Types.Type;
using Scope = Swarm.Api.VolumeAccessMode.Types.Scope;
using Sharing = Swarm.Api.VolumeAccessMode.Types.Sharing;

namespace Swarm.Scheduler.Tests;

/// <summary>The scheduler selects a volume for each of a task's cluster mounts.</summary>
public sealed class ClusterVolumeTests
{
    private readonly PlacementQueue _queue = new();

    public ClusterVolumeTests()
    {
        _queue.NodeChanged(Node("n1", "a"));
        _queue.NodeChanged(Node("n2", "b"));
    }

    [Fact]
    public void SeveralMounts_EachGetsAVolume()
    {
        Add("data");
        Add("logs");
        Add("fast1", group: "fast");

        string placed = Assert.Single(
            Run(WithMounts("t", ("data", "/data", false), ("group:fast", "/cache", false), ("logs", "/logs", true)))
        );

        Assert.EndsWith(": data:/data fast1:/cache logs:/logs", placed, StringComparison.Ordinal);
    }

    [Fact]
    public void OneOfSeveralMountsHasNoVolume_TheTaskWaits()
    {
        Add("data");

        string reason = Assert.Single(Run(WithMounts("t", ("data", "/data", false), ("logs", "/logs", false))));

        Assert.Equal("t: no suitable node (volume logs does not exist (2 nodes))", reason);
        Assert.Equal("volume-not-available=2", _queue.ReasonFor("t")!.Code);

        Add("logs");
        Assert.StartsWith("t -> ", Assert.Single(Run()), StringComparison.Ordinal);
    }

    [Fact]
    public void MountByName_GetsItsVolume_AlthoughAGroupComesFirst()
    {
        Add("a", group: "fast");
        Add("b", group: "fast");

        string placed = Assert.Single(Run(WithMounts("t", ("group:fast", "/1", false), ("a", "/2", false))));

        Assert.EndsWith(": b:/1 a:/2", placed, StringComparison.Ordinal);
    }

    [Fact]
    public void Group_TasksGetDifferentVolumes()
    {
        Add("a", group: "fast");
        Add("b", group: "fast");

        string[] placed = Run(Mounting("t1", "group:fast"), Mounting("t2", "group:fast"), Mounting("t3", "group:fast"));

        Assert.Equal(["a:/data", "b:/data"], placed[..2].Select(static p => p.Split(": ")[1]).Order(StringComparer.Ordinal));
        Assert.Contains("no free volume in group fast", placed[2], StringComparison.Ordinal);
    }

    [Fact]
    public void VolumeOfOneNode_TasksFollowIt_AndItMovesAfterTheLastTask()
    {
        Add("data", sharing: Sharing.All);
        string first = NodeOf(Assert.Single(Run(Mounting("t1", "data"))));
        Assert.Equal(first, NodeOf(Assert.Single(Run(Mounting("t2", "data")))));
        string other = first == "n1" ? "n2" : "n1";

        string reason = Assert.Single(Run(Mounting("t3", "data", Make.Constrained($"node.hostname==host-{other}"))));
        Assert.Contains("volume data is in use on another node (1 node)", reason, StringComparison.Ordinal);

        _queue.TaskRemoved("t1");
        Assert.Empty(Run());
        _queue.TaskRemoved("t2");
        Assert.Equal(other, NodeOf(Assert.Single(Run())));
    }

    [Fact]
    public void TaskThatMustStop_KeepsItsVolumeUntilItsWorkHasEnded()
    {
        Add("data", Scope.MultiNode);
        ClusterTask old = Make.On("n1", "old", with: Mount("data"));
        old.Volumes.Add(
            new VolumeAttachment
            {
                Id = "id-data",
                Source = "data",
                Target = "/data",
            }
        );
        old.DesiredState = TaskState.Shutdown;
        _queue.TaskChanged(old, Make.Now);
        Assert.Contains("in use by another task", Assert.Single(Run(Mounting("t", "data"))), StringComparison.Ordinal);

        _queue.TaskChanged(old.WithStatus(old.Status.WithState(TaskState.Shutdown)), Make.Now);

        Assert.StartsWith("t -> ", Assert.Single(Run()), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Sharing.None, false, false, false)]
    [InlineData(Sharing.None, true, true, false)]
    [InlineData(Sharing.ReadOnly, true, true, true)]
    [InlineData(Sharing.OneWriter, false, true, true)]
    [InlineData(Sharing.OneWriter, true, false, true)]
    [InlineData(Sharing.OneWriter, false, false, false)]
    [InlineData(Sharing.All, false, false, true)]
    public void Sharing_DecidesWhichTasksUseAVolumeTogether(Sharing sharing, bool isFirstReader, bool isSecondReader, bool isAccepted)
    {
        Add("data", Scope.MultiNode, sharing);
        Assert.StartsWith("t1 -> ", Assert.Single(Run(WithMounts("t1", ("data", "/data", isFirstReader)))), StringComparison.Ordinal);

        string second = Assert.Single(Run(WithMounts("t2", ("data", "/data", isSecondReader))));

        Assert.Equal(isAccepted, second.StartsWith("t2 -> ", StringComparison.Ordinal));
    }

    [Fact]
    public void ReadOnlyVolume_RejectsAWriter()
    {
        Add("data", sharing: Sharing.ReadOnly);

        Assert.Contains("volume data is read-only", Assert.Single(Run(Mounting("t", "data"))), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Availability.Pause, "volume data is paused")]
    [InlineData(Availability.Drain, "volume data is drained")]
    public void VolumeThatIsNotActive_GetsNoTasks_UntilItIsActiveAgain(Availability availability, string reason)
    {
        Add("data", with: v => v.Spec.Availability = availability);
        Assert.Contains(reason, Assert.Single(Run(Mounting("t", "data"))), StringComparison.Ordinal);

        Add("data");

        Assert.StartsWith("t -> ", Assert.Single(Run()), StringComparison.Ordinal);
    }

    [Fact]
    public void VolumeThatThePluginHasNotCreated_GetsNoTasks()
    {
        Add("data", with: static v => v.VolumeInfo = null);
        Assert.Contains("volume data has not been created yet", Assert.Single(Run(Mounting("t", "data"))), StringComparison.Ordinal);
    }

    [Fact]
    public void Topology_SelectsTheNode()
    {
        Add("data", with: static v => v.VolumeInfo.AccessibleTopology.Add(new Topology { Segments = { ["zone"] = "b" } }));

        Assert.Equal("n2", NodeOf(Assert.Single(Run(Mounting("t", "data")))));
    }

    [Fact]
    public void NodeWithoutThePlugin_GetsNoTasks_UntilItReportsThePlugin()
    {
        var queue = new PlacementQueue();
        queue.NodeChanged(Make.Node("n"));
        Add("data", queue: queue);
        Assert.Contains("no volume plugin nfs", Assert.Single(Run([Mounting("t", "data")], queue)), StringComparison.Ordinal);

        queue.NodeChanged(Node("n", "a"));

        Assert.Equal("n", NodeOf(Assert.Single(Run([], queue))));
    }

    [Fact]
    public void MaximumOfAPlugin_LimitsTheVolumesOfANode()
    {
        var queue = new PlacementQueue();
        queue.NodeChanged(Node("n", "a", max: 1));
        Add("a", sharing: Sharing.All, queue: queue);
        Add("b", queue: queue);

        string[] placed = Run([Mounting("t1", "a"), Mounting("t2", "b")], queue);

        Assert.Equal("n", NodeOf(placed[0]));
        Assert.Contains("plugin nfs has reached its volume limit", placed[1], StringComparison.Ordinal);
        Assert.Equal("n", NodeOf(Assert.Single(Run([Mounting("t3", "a")], queue))));
    }

    [Fact]
    public void Process_GetsItsVolumeInALabel_BecauseOtherManagersExpectContainers()
    {
        Add("data");
        ClusterTask task = Make.Pending("t", with: static t =>
        {
            t.Spec.Generic = new GenericRuntimeSpec { Kind = "process" };
            t.Spec.ResourceReferences.Add(new ResourceReference { ResourceType = ResourceType.Volume, ResourceId = "id-data" });
        });
        var nodes = new NodeSet(new PlacementOptions { Plugins = [new ClusterVolumeFilter()] });
        nodes.AddOrUpdateNode(Node("n1", "a"));
        nodes.Volumes.AddOrUpdate(Volume("data"));

        ClusterTask placed = new TaskPlacer(nodes).Place([task], Make.Now)[0].Apply(new Timestamp());

        Assert.Empty(placed.Volumes);
        Assert.Equal("id-data=data", placed.Annotations.Labels[ClusterVolumes.Label]);
        Assert.Equal(new VolumeAttachment { Id = "id-data", Source = "data" }, Assert.Single(placed.GetVolumes()));
    }

    private static Node Node(string id, string zone, long max = 0) => Make.Node(id, with: node => node.Description.CsiInfo.Add(
                new NodeCSIInfo
                {
                    PluginName = "nfs",
                    NodeId = "csi-" + id,
                    MaxVolumesPerNode = max,
                    AccessibleTopology = new Topology { Segments = { ["zone"] = zone } },
                }
            ));

    private static Volume Volume(string name, Scope scope = Scope.SingleNode, Sharing sharing = Sharing.None, string group = "") =>
        new()
        {
            Id = "id-" + name,
            Spec = new VolumeSpec
            {
                Annotations = new Annotations { Name = name },
                Driver = new Driver { Name = "nfs" },
                Group = group,
                AccessMode = new VolumeAccessMode { Scope = scope, Sharing = sharing },
            },
            VolumeInfo = new VolumeInfo { VolumeId = "plugin-" + name },
        };

    private static ClusterTask WithMounts(string id, params (string Source, string Target, bool IsReader)[] mounts) =>
        Make.Pending(id, id, with: task => task.Spec.Container.Mounts.AddRange(
                mounts.Select(static m => new Mount
                {
                    Type = MountType.Cluster,
                    Source = m.Source,
                    Target = m.Target,
                    Readonly = m.IsReader,
                })
            ));

    private static ClusterTask Mounting(string id, string source, Action<ClusterTask>? with = null) => Make.Pending(id, id, with: task =>
        {
            Mount(source)(task);
            with?.Invoke(task);
        });

    private static Action<ClusterTask> Mount(string source) =>
        task =>
            task.Spec.Container.Mounts.Add(
                new Mount
                {
                    Type = MountType.Cluster,
                    Source = source,
                    Target = "/data",
                }
            );

    private static string NodeOf(string placement) => placement.Split(" -> ")[1].Split(':')[0];

    private void Add(
        string name,
        Scope scope = Scope.SingleNode,
        Sharing sharing = Sharing.None,
        string group = "",
        Action<Volume>? with = null,
        PlacementQueue? queue = null
    )
    {
        Volume volume = Volume(name, scope, sharing, group);
        with?.Invoke(volume);
        queue ??= _queue;
        queue.VolumeChanged(volume);
        queue.ObjectChanged(null, volume);
    }

    private string[] Run(params ClusterTask[] tasks) => Run(tasks, _queue);

    private static string[] Run(ClusterTask[] tasks, PlacementQueue queue)
    {
        var log = new List<string>();
        Array.ForEach(tasks, task => queue.TaskChanged(task, Make.Now));
        while (queue.Run(Make.Now, decision =>
            {
                string volumes = string.Join(' ', decision.Volumes.Select(static v => $"{v.Id["id-".Length..]}:{v.Target}"));
                log.Add(
                    decision.Failure is { } why ? $"{decision.Task.Id}: {why.Text}" : $"{decision.Task.Id} -> {decision.NodeId}: {volumes}"
                );
                queue.TaskChanged(decision.Apply(new Timestamp()), Make.Now);
                return PlacementResult.Applied;
            }))
        {
            // Continue until the queue is idle.
        }

        return [.. log];
    }
}

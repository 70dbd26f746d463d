// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Tests.Agents;
using Csi = Swarm.Api.Csi;

namespace Swarm.Agent.Tests.Volumes;

/// <summary>The agent makes cluster volumes available before their tasks start, and releases them after the tasks finish.</summary>
public sealed class AgentVolumeTests
{
    private const string Node = "node-1";
    private const string VolumeId = "v1";

    private readonly FakeManager _manager = new("a:1");
    private readonly SimulatedStorage _storage = new();
    private readonly AgentWorld _world;
    private readonly VolumeAssignment _volume = new()
    {
        Id = VolumeId,
        VolumeId = "data",
        Driver = new Driver { Name = SimulatedStorage.PluginName },
        AccessMode = new VolumeAccessMode { Mount = new VolumeAccessMode.Types.MountVolume() },
        PublishContext = { ["node"] = Node },
    };

    public AgentVolumeTests()
    {
        _world = new AgentWorld(11, _manager);
        _world.Options.UseVolumePlugins(_storage.CreatePlugins(Node, "east"));
        _world.Options.VolumeDirectory = "/volumes";
        Attach();
    }

    [Fact]
    public void Node_DescribesItsPlugins()
    {
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 1, "a session");

        NodeCSIInfo info = Assert.Single(_manager.Session.Request.Description.CsiInfo);
        Assert.Equal((SimulatedStorage.PluginName, Node, "east"), (info.PluginName, info.NodeId, info.AccessibleTopology.Segments["zone"]));
    }

    [Fact]
    public void Node_OnePluginNeverResponds_StaysOnlineAndDescribesTheOthers()
    {
        _world.Options.UseVolumePlugins(new SilentVolumePlugin(_storage.CreatePlugins(Node, "east")));
        Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);

        _world.For(TimeSpan.FromMinutes(2));

        Assert.Single(_manager.Sessions);
        Assert.Equal(SimulatedStorage.PluginName, Assert.Single(_manager.Session.Request.Description.CsiInfo).PluginName);
        Assert.DoesNotContain(_world.Observer.Events, static text => text.StartsWith("lost", StringComparison.Ordinal));
    }

    [Fact]
    public void Task_StartsAfterItsVolumeIsAvailable()
    {
        bool isBroken = true;
        _storage.Fail = call => isBroken && call.StartsWith("publish", StringComparison.Ordinal) ? StatusCode.Unavailable : null;
        Assign(Samples.Put(_volume), Samples.Put(CreateTask()));
        _world.Start();
        _world.For(TimeSpan.FromSeconds(20));
        Assert.DoesNotContain("prepare t1", _world.Executor.Calls);

        isBroken = false;

        _world.UntilReported("t1", TaskState.Running);
        Assert.Equal([Node], _storage.NodesOf("data"));
    }

    [Fact]
    public void Volume_ThatNeverBecomesAvailable_RejectsTheTaskWithTheReason()
    {
        _storage.Fail = static call => call.StartsWith("stage", StringComparison.Ordinal) ? StatusCode.Internal : null;
        Assign(Samples.Put(_volume), Samples.Put(CreateTask()));
        _world.Start();

        _world.Until(() => Last?.State == TaskState.Rejected, "the task to be rejected", TimeSpan.FromMinutes(10));

        Assert.Contains(
            "volume data is not available on this node: simulated error of 'stage data node-1'",
            Last!.Err,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public void Volume_IsReleasedAfterTheWorkHasEnded_AndReported()
    {
        Assign(Samples.Put(_volume), Samples.Put(CreateTask()));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        Send(Samples.Incremental("1", "2", Samples.Remove(_volume)));
        _world.For(TimeSpan.FromMinutes(2));
        Assert.Equal([Node], _storage.NodesOf("data"));

        Send(Samples.Incremental("2", "3", Samples.Put(CreateTask(TaskState.Shutdown))));
        _world.Until(() => _manager.ReleasedVolumes.Count > 0, "the report");

        Assert.Equal([VolumeId], _manager.ReleasedVolumes);
        Assert.Empty(_storage.NodesOf("data"));
        Assert.Empty(_storage.Violations);
    }

    [Fact]
    public void NewTaskDuringTheRelease_WaitsUntilTheVolumeIsAttachedAgain()
    {
        Assign(Samples.Put(_volume));
        _world.Start();
        _world.Until(() => _storage.NodesOf("data").Count == 1, "the volume");
        Send(Samples.Incremental("1", "2", Samples.Put(CreateTask()), Samples.Remove(_volume)));
        _world.Until(() => _manager.ReleasedVolumes.Count > 0, "the report");
        Assert.DoesNotContain("prepare t1", _world.Executor.Calls);

        Attach();
        Send(Samples.Incremental("2", "3", Samples.Put(_volume)));

        _world.UntilReported("t1", TaskState.Running);
    }

    [Fact]
    public void Drain_AgentStopsAfterTheManagersKnowThatItsVolumesAreReleased()
    {
        Assign(Samples.Put(_volume), Samples.Put(CreateTask()));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        Task stopped = _world.Agent.StopAsync(drain: true);
        _world.Until(() => Last?.State >= TaskState.Complete, "the end of the task");
        Assert.False(stopped.IsCompleted);

        Send(Samples.Incremental("1", "2", Samples.Remove(_volume)));
        _world.Until(() => stopped.IsCompleted, "the agent to stop");

        Assert.Equal([VolumeId], _manager.ReleasedVolumes);
        Assert.Empty(_storage.NodesOf("data"));
    }

    [Fact]
    public void Drain_NoManager_VolumesAreReleasedAnyway()
    {
        Assign(Samples.Put(_volume), Samples.Put(CreateTask()));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _manager.Crash();

        _world.Stop(drain: true);

        Assert.Empty(_storage.NodesOf("data"));
        Assert.Empty(_storage.Violations);
    }

    // The work may already be running, for example if the agent crashed while starting the task.
    [Fact]
    public void AgentRestarted_NoManagerForALongTime_StartingTaskWaitsForItsVolume()
    {
        Assign(Samples.Put(_volume), Samples.Put(CreateTask()));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Crash();
        _manager.Crash();
        _world.OtherStore = new InMemoryTaskStateStore();
        _world.OtherStore.WriteAsync(
            [new("t1", new StoredTask(CreateTask(), new ClusterTaskStatus { State = TaskState.Starting }, true))],
            CancellationToken.None
        );
        _world.Start();
        _world.For(SwarmAgentOptions.VolumeTimeout * 3);

        _manager.IsUp = true;

        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.UntilReported("t1", TaskState.Running);
        Assert.Equal((true, 1), (_world.Executor.World["t1"].IsRunning, _world.Executor.World["t1"].Starts));
    }

    [Fact]
    public void AgentRestarted_ReleasesAVolumeThatItDoesNotKnow()
    {
        Assign(Samples.Put(_volume));
        _world.Start();
        _world.Until(() => _storage.NodesOf("data").Count == 1, "the volume");
        _world.Crash();

        Assign(Samples.Remove(_volume));
        _world.Start();
        _world.Until(() => _manager.ReleasedVolumes.Count > 0, "the report");

        Assert.Empty(_storage.NodesOf("data"));
    }

    [Fact]
    public void Secret_ReachesThePlugin_AlsoIfItArrivesLater()
    {
        _volume.Secrets.Add(new VolumeSecret { Key = "password", Secret = "s1" });
        Assign(Samples.Put(_volume));
        _world.Start();
        _world.For(TimeSpan.FromSeconds(5));
        Assert.Empty(_storage.NodesOf("data"));

        Send(Samples.Incremental("1", "2", Samples.Put(new Secret { Id = "s1", Spec = new SecretSpec() })));

        _world.Until(() => _storage.NodesOf("data").Count == 1, "the volume");
    }

    private static ClusterTask CreateTask(TaskState desired = TaskState.Running)
    {
        ClusterTask task = Samples.Task("t1", desired);
        task.Annotations = new Annotations { Labels = { [ClusterVolumes.Label] = $"{VolumeId}=data" } };
        return task;
    }

    private ClusterTaskStatus? Last => _manager.Sessions.LastOrDefault()?.Last("t1");

    // The leader does this in a real cluster.
    private void Attach()
    {
        var controller = new Csi.Controller.ControllerClient(_storage.CreatePlugins("leader").Find(SimulatedStorage.PluginName)!);
        controller.CreateVolume(new Csi.CreateVolumeRequest { Name = "data" });
        controller.ControllerPublishVolume(
            new Csi.ControllerPublishVolumeRequest
            {
                VolumeId = "data",
                NodeId = Node,
                VolumeCapability = CsiMessages.ToCapability(null),
            }
        );
    }

    private void Assign(params AssignmentChange[] changes) => _manager.Assigned = () => Samples.Complete("1", changes);

    private void Send(AssignmentsMessage message) => _manager.Session.Assignments[^1].Send(message);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests how the agent uses its node's networks.</summary>
public sealed class AgentNetworkTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;
    private readonly FakeNetworks _networks;

    public AgentNetworkTests()
    {
        _world = new AgentWorld(11, _manager);
        _networks = new FakeNetworks(_world.Executor.Calls);
        _world.Options.Networks = _networks;
    }

    [Fact]
    public void Session_Opened_NetworksHaveTheirSettingsBeforeTheyFollow()
    {
        _manager.Greeting.NetworkBootstrapKeys.Add(new EncryptionKey());
        _manager.Greeting.Managers.Add(
            new WeightedPeer
            {
                Peer = new Peer { NodeId = "m1", Addr = "a:1" },
                Weight = 1,
            }
        );
        _world.Start();
        _world.Until(() => _world.Executor.Calls.Contains("follow a:1-s1"), "the networks to follow the manager");

        InOrder("managers a:1", "settings node-1", "network-keys 1", "follow a:1-s1");
        NodeDescription description = _manager.Session.Request.Description;
        Assert.Equal("10.9.0.1", description.Engine.Labels["link"]);
        Assert.Contains(description.Engine.Plugins, static plugin => plugin is { Type: "Network", Name: "overlay" });
    }

    [Fact]
    public void Session_OpenedAgain_NetworksFollowTheNewSession()
    {
        _world.Start();
        _world.Until(() => _world.Executor.Calls.Contains("follow a:1-s1"), "the networks to follow the manager");
        _manager.Crash();
        _manager.IsUp = true;
        _world.Until(() => _world.Executor.Calls.Count(static call => call == "follow a:1-s1") == 2, "the networks to follow again");
    }

    [Fact]
    public void Follow_Fails_SessionStaysOpen()
    {
        _networks.Failures["follow a:1-s1"] = new([new InvalidOperationException("broken")]);
        _world.Start();
        _world.For(TimeSpan.FromMinutes(1));

        Assert.Contains("follow a:1-s1", _world.Executor.Calls);
        Assert.Single(_manager.Sessions);
        Assert.DoesNotContain(_world.Observer.Events, static text => text.StartsWith("lost", StringComparison.Ordinal));
    }

    [Fact]
    public void Describe_Fails_NodeReportsTheProblemUntilItIsSolved()
    {
        var error = new InvalidOperationException("the kernel has no VXLAN");
        _networks.Failures["describe networks"] = new([error, error]);
        _manager.Greeting.Node.Description = new NodeDescription
        {
            Engine = new EngineDescription { Plugins = { NetworkObjects.DescribeDriver(NetworkObjects.Overlay) } },
        };
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 2, "the problem");
        Assert.Null(_manager.Sessions[0].Request.Description);
        Assert.True(_manager.Session.Request.Description.Engine.HasNetworkDriver(NetworkObjects.Overlay));
        Assert.Contains("the kernel has no VXLAN", _manager.Session.Request.Description.GetProblem(), StringComparison.Ordinal);

        _world.Until(() => _manager.Sessions.Count == 3, "the next description");
        Assert.Equal("", _manager.Session.Request.Description.GetProblem());
    }

    [Fact]
    public void Description_ChangeThatUsersMustKnow_IsSentAtOnce()
    {
        _world.Start();
        _world.Until(() => _manager.Calls.Contains("Assignments"), "a session");

        _networks.DescriptionChanged();

        _world.For(SwarmAgentOptions.DescriptionInterval / 2);
        Assert.Equal(2, _manager.Sessions.Count);
    }

    [Fact]
    public void Start_WithStoredTasks_RemovesOldConnectionsBeforeNewControllersExist()
    {
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Crash();
        _world.Executor.Calls.Clear();
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")), Samples.Put(FakeNetworks.CreateTask("t2")));
        _world.Start();
        _world.UntilReported("t2", TaskState.Running);

        InOrder("connections of all tasks", "create t1", "connections t1,t2", "reconcile t1,t2", "create t2");
    }

    [Fact]
    public void Task_Stops_IsDrainedFirstAndReleasedBeforeItsRemoval()
    {
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);
        Send(
            Samples.Incremental(
                "1",
                "2",
                Samples.Put(FakeNetworks.CreateTask("t1", TaskState.Remove)),
                Samples.Put(Samples.Task("t2", TaskState.Remove))
            )
        );
        _world.UntilReported("t1", TaskState.Shutdown);
        _world.UntilReported("t2", TaskState.Shutdown);
        Send(Samples.Incremental("2", "3", Samples.RemoveTask("t1"), Samples.RemoveTask("t2")));
        _world.Until(() => _world.Store.Tasks.Count == 0, "the tasks to be deleted");

        InOrder("drain t1", "shutdown t1", "release t1", "remove t1");
        Assert.Single(_world.Executor.Calls, static call => call == "release t1");
        Assert.DoesNotContain("drain t2", _world.Executor.Calls);
        Assert.DoesNotContain("release t2", _world.Executor.Calls);
    }

    [Fact]
    public void Task_EndsItself_IsReleasedWithoutADrain()
    {
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Executor.World["t1"].Exit(1);
        _world.UntilReported("t1", TaskState.Failed);
        _world.Until(() => _world.Executor.Calls.Contains("release t1"), "the release");

        Assert.DoesNotContain("drain t1", _world.Executor.Calls);
    }

    [Fact]
    public void Drain_TakesLong_KeepsTheTaskRunningAndDelaysNoOtherTask()
    {
        var gate = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _networks.Draining = (id, _) => id == "t1" ? gate.Task : Task.CompletedTask;
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")), Samples.Put(FakeNetworks.CreateTask("t2")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);
        Send(
            Samples.Incremental(
                "1",
                "2",
                Samples.Put(FakeNetworks.CreateTask("t1", TaskState.Shutdown)),
                Samples.Put(FakeNetworks.CreateTask("t2", TaskState.Shutdown))
            )
        );
        _world.UntilReported("t2", TaskState.Shutdown);
        _world.For(TimeSpan.FromSeconds(10));

        Assert.True(_world.Executor.World["t1"].IsRunning);
        Assert.Equal(TaskState.Running, _manager.Session.Last("t1")!.State);
        gate.SetResult();
        _world.UntilReported("t1", TaskState.Shutdown);
    }

    [Fact]
    public void Drain_Fails_TaskStopsAsUsual()
    {
        _networks.Failures["drain t1"] = new([new InvalidOperationException("broken")]);
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        Send(Samples.Incremental("1", "2", Samples.Put(FakeNetworks.CreateTask("t1", TaskState.Shutdown))));
        _world.UntilReported("t1", TaskState.Shutdown);

        Assert.Equal("", _manager.Session.Last("t1")!.Err);
        InOrder("drain t1", "shutdown t1");
    }

    [Fact]
    public void StopAsync_DrainThatNeverEnds_TerminatesTheTaskAfterTheTimeLimit()
    {
        _networks.Draining = static (_, cancelled) => FakeNetworks.UntilCanceledAsync(cancelled);
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        DateTimeOffset before = _world.Loop.Now;
        _world.Stop(drain: true);

        Assert.InRange(_world.Loop.Now - before, _world.Options.DrainTimeout, _world.Options.DrainTimeout + TimeSpan.FromSeconds(1));
        InOrder("drain t1", "terminate t1", "release t1");
        Assert.DoesNotContain("shutdown t1", _world.Executor.Calls);
        Assert.Equal(TaskState.Shutdown, _manager.Session.Last("t1")!.State);
    }

    // A user's container belongs to the engine. It keeps running and still needs its address.
    [Fact]
    public void StopAsync_DrainWithTheContainerOfAUser_StopsOnlyTheOtherTasks()
    {
        _world.Executors = [_world.Executor, new FakeExecutor("docker") { World = _world.Executor.World, Calls = _world.Executor.Calls }];
        ClusterTask container = FakeNetworks.CreateTask("t2");
        container.Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec { ContainerId = "c1" } };
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")), Samples.Put(container));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);
        DateTimeOffset before = _world.Loop.Now;
        _world.Stop(drain: true);

        Assert.True(_world.Loop.Now - before < _world.Options.DrainTimeout);
        Assert.False(_world.Executor.World["t1"].IsRunning);
        Assert.True(_world.Executor.World["t2"].IsRunning);
        Assert.DoesNotContain("release t2", _world.Executor.Calls);
    }

    [Fact]
    public void Release_Fails_IsRepeated()
    {
        _networks.Failures["release t1"] = new([new InvalidOperationException("busy"), new InvalidOperationException("busy")]);
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Executor.World["t1"].Exit(0);
        _world.UntilReported("t1", TaskState.Complete);
        _world.For(TimeSpan.FromMinutes(1));

        Assert.Equal(3, _world.Executor.Calls.Count(static call => call == "release t1"));
    }

    [Fact]
    public void Crash_BeforeTheRelease_NextAgentReleases()
    {
        _networks.Releasing = FakeNetworks.UntilCanceledAsync;
        Assign(Samples.Put(FakeNetworks.CreateTask("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Executor.World["t1"].Exit(0);
        _world.Until(() => _world.Executor.Calls.Contains("release t1"), "the release to start");
        _world.Crash();
        _world.Executor.Calls.Clear();
        _networks.Releasing = static _ => Task.CompletedTask;
        _world.Start();
        _world.Until(() => _world.Executor.Calls.Contains("release t1"), "the release after the restart");

        _world.UntilReported("t1", TaskState.Complete);
    }

    private void Assign(params AssignmentChange[] changes) => _manager.Assigned = () => Samples.Complete("1", changes);

    private void Send(AssignmentsMessage message) => _manager.Session.Assignments[^1].Send(message);

    private void InOrder(params string[] expected) => Assert.Equal(expected, _world.Executor.Calls.Where(expected.Contains).Distinct());
}

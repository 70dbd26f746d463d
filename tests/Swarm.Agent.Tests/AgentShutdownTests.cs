// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests how an agent stops, with and without its tasks.</summary>
public sealed class AgentShutdownTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentShutdownTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void StopAsync_Drain_StopsTasksAndNotifiesManager()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Stop(drain: true);
        Assert.False(_world.Executor.World["t1"].IsRunning);
        Assert.Equal(TaskState.Shutdown, _manager.Session.Last("t1")!.State);
        Assert.Equal(0, _world.Connector.Open);
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("", false)]
    [InlineData("another", false)]
    [InlineData("departure", true)]
    public void StopAsync_Drain_AnnouncesShutdownFirstIfManagerSupportsIt(string? feature, bool isAnnounced)
    {
        _manager.Features = feature is null ? null : [.. new[] { feature }.Where(static f => f.Length > 0)];
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        int before = _manager.Calls.Count;
        _world.Stop(drain: true);
        string[] calls = [.. _manager.Calls.Skip(before)];
        Assert.Equal(isAnnounced ? ["Capabilities", "Announce"] : ["Capabilities", "UpdateTaskStatus"], calls.Take(2));
        Assert.Equal(isAnnounced ? _world.Options.DrainTimeout : null, _manager.Announcement?.Grace.ToTimeSpan());
        Assert.Equal(TaskState.Shutdown, _manager.Session.Last("t1")!.State);
    }

    [Fact]
    public void StopAsync_DrainCannotBeAnnounced_StopsTasksAnyway()
    {
        _manager.Features = ["departure"];
        _manager.AnnouncementFailure = new Status(StatusCode.Unavailable, "no leader");
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Stop(drain: true);
        Assert.Equal(TaskState.Shutdown, _manager.Session.Last("t1")!.State);
    }

    // A manager without a leader keeps its sessions for a while, but cannot write.
    [Fact]
    public void StopAsync_DrainWhileAllReportsFail_EndsAfterTheTimeLimitOfACall()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _manager.ReportFailure = static _ => new Status(StatusCode.Unavailable, "no leader");
        DateTimeOffset before = _world.Loop.Now;

        _world.Stop(drain: true);

        Assert.InRange(_world.Loop.Now - before, SwarmAgentOptions.RpcTimeout, 2 * SwarmAgentOptions.RpcTimeout);
    }

    [Fact]
    public async Task StopAsync_DrainWhoseSessionEndsBeforeItIsAnnounced_EndsTasksAllTheSame()
    {
        _manager.Features = ["departure"];
        _manager.FeaturesGate = new TaskCompletionSource();
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);

        Task stopped = _world.Agent.StopAsync(drain: true);
        _world.Until(() => _manager.Calls.Contains("Capabilities"), "the request for the supported features");
        _manager.Crash();
        _world.Until(() => _world.Connector.Open == 0, "the end of the connection");
        _manager.FeaturesGate.SetResult();
        _world.Until(() => stopped.IsCompleted, "the agent to stop", TimeSpan.FromMinutes(5));
        await stopped;
        Assert.DoesNotContain("Announce", _manager.Calls);
        Assert.False(_world.Executor.World["t1"].IsRunning);
    }

    // Older managers and SwarmKit managers return Unimplemented.
    [Theory]
    [InlineData(StatusCode.OK)]
    [InlineData(StatusCode.Unimplemented)]
    [InlineData(StatusCode.Unavailable)]
    public void StopAsync_NoDrain_AnnouncesARestart(StatusCode result)
    {
        _manager.AnnouncementFailure = result == StatusCode.OK ? null : new Status(result, "no");
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        int before = _manager.Calls.Count;
        _world.Stop(drain: false);
        Assert.Equal(["AnnounceRestart"], _manager.Calls.Skip(before));
        Assert.True(_world.Executor.World["t1"].IsRunning);
    }

    [Fact]
    public void StopAsync_DrainOfAStubbornTask_TerminatesItInTheEnd()
    {
        _world.Executor.HangsOnShutdown = true;
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        DateTimeOffset before = _world.Loop.Now;
        _world.Stop(drain: true);
        Assert.InRange(_world.Loop.Now - before, _world.Options.DrainTimeout, _world.Options.DrainTimeout + TimeSpan.FromSeconds(1));
        Assert.False(_world.Executor.World["t1"].IsRunning);
    }

    // While the node is still responsive, the manager replaces stopped tasks, possibly on this same node. If the node accepted them, the
    // drain would never finish.
    [Fact]
    public void StopAsync_DrainWhileTasksAreAssigned_TakesNoneOfThemOn()
    {
        _world.Executor.HangsOnShutdown = true;
        _manager.Assign(Samples.Put(Samples.Task("t1")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);

        Task stopped = _world.Agent.StopAsync(drain: true);
        _world.For(TimeSpan.FromSeconds(1));
        _manager.Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("t2"))));
        _world.Until(() => stopped.IsCompleted, "the agent to stop", TimeSpan.FromMinutes(5));

        Assert.Null(_manager.Session.Last("t2"));
        Assert.DoesNotContain("t2", _world.Executor.World.Keys);
    }

    // The node may be removed from the cluster next, and then nothing else would remove the containers.
    [Fact]
    public void StopAsync_DrainWhileServiceIsDeleted_RemovesItsTasksOnly()
    {
        _manager.Assign(Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.UntilReported("t2", TaskState.Running);
        _manager.Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("t1").WithDesiredState(TaskState.Remove))));
        _world.For(TimeSpan.FromMilliseconds(1));

        _world.Stop(drain: true);
        Assert.Equal(TaskState.Shutdown, _manager.Session.Last("t1")!.State);
        Assert.True(_world.Executor.World["t1"].IsRemoved);
        Assert.False(_world.Executor.World["t2"].IsRemoved);
    }
}

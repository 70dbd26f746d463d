// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests a node whose executor does not respond, for example because the Docker Engine was stopped.</summary>
public sealed class UnreachableExecutorTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;
    private readonly RecordedLog _log = new();

    public UnreachableExecutorTests()
    {
        _world = new AgentWorld(21, _manager) { Logger = _log };
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")));
    }

    [Fact]
    public void StopAsync_Drain_EndsAfterAShortTimeAndTheNextAgentContinuesTheTask()
    {
        StartTask();
        Fail("shutdown t1");
        DateTimeOffset before = _world.Loop.Now;
        _world.Stop(drain: true);

        Assert.InRange(_world.Loop.Now - before, TimeSpan.FromSeconds(10), TimeSpan.FromSeconds(13));
        Assert.True(_world.Executor.World["t1"].IsRunning);
        Assert.Single(_log.Events, static name => name == "TaskAbandoned");

        _world.Executor.Failures.Clear();
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.UntilReported("t1", TaskState.Running);
        Assert.Equal(1, _world.Executor.World["t1"].Starts);
    }

    [Fact]
    public void StopAsync_DrainOfATaskThatBlocksAndCannotBeTerminated_EndsSoonAfterTheTimeLimit()
    {
        _world.Executor.HangsOnShutdown = true;
        StartTask();
        Fail("terminate t1");
        DateTimeOffset before = _world.Loop.Now;
        _world.Stop(drain: true);

        TimeSpan limit = _world.Options.DrainTimeout;
        Assert.InRange(_world.Loop.Now - before, limit, limit + TimeSpan.FromSeconds(13));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void StopAsync_ExecutorIgnoresCancellation_AbandonsTheTask(bool drain)
    {
        _world.Executor.IgnoresCancellation = true;
        StartTask();

        _world.Stop(drain);

        Assert.Single(_log.Events, static name => name == "TaskAbandoned");
    }

    [Fact]
    public void Remove_ExecutorIgnoresCancellation_IsLogged()
    {
        _world.Executor.IgnoresCancellation = true;
        StartTask();

        _manager.Session.Assignments[^1].Send(Samples.Incremental("1", "2", Samples.RemoveTask("t1")));

        _world.Until(() => _log.Events.Contains("NotStopped"), "the warning");
    }

    // Otherwise a removed service's containers would stay on the engine until the node restarts.
    [Fact]
    public void Remove_ExecutorDoesNotRespondForALongTime_IsRepeatedUntilItSucceeds()
    {
        StartTask();
        Fail("remove t1");
        _manager.Session.Assignments[^1].Send(Samples.Incremental("1", "2", Samples.RemoveTask("t1")));
        _world.For(TimeSpan.FromSeconds(30));
        Assert.False(_world.Executor.World["t1"].IsRemoved);
        Assert.Single(_log.Events, static name => name == "NotRemoved");

        _world.Executor.Failures.Clear();
        _world.Until(() => _world.Executor.World["t1"].IsRemoved, "the removal");
    }

    [Fact]
    public void Describe_Fails_NodeReportsTheProblemUntilItIsSolved()
    {
        var error = new SwarmException(SwarmErrorCode.Unavailable, "no engine");
        _world.Executor.Failures["describe fake"] = new([error, error]);
        _world.Start();
        _world.Until(() => _manager.Sessions.Count == 1, "a session");
        Assert.Null(_manager.Session.Request.Description);
        _world.Until(() => _manager.Sessions.Count == 2, "the problem");
        MessageAssert.Mentions(_manager.Session.Request.Description.GetProblem(), "executor 'fake'", "no engine");

        _world.Until(() => _manager.Sessions.Count == 3, "the next description");
        Assert.Equal("", _manager.Session.Request.Description.GetProblem());
    }

    [Fact]
    public void Describe_KeepsFailing_LogsEachReasonOncePerOutage()
    {
        var down = new SwarmException(SwarmErrorCode.Unavailable, "no engine");
        var denied = new SwarmException(SwarmErrorCode.PermissionDenied, "access denied");
        _world.Executor.Failures["describe fake"] = new([down, down, down, denied, denied]);
        _world.Start();
        WaitForDescribeCalls(6);
        Assert.Equal(2, _log.Events.Count(static name => name == "ExecutorFailed"));

        _world.Executor.Failures["describe fake"] = new([denied, denied]);
        WaitForDescribeCalls(9);
        Assert.Equal(3, _log.Events.Count(static name => name == "ExecutorFailed"));

        void WaitForDescribeCalls(int count) =>
            _world.Until(
                () => _world.Executor.Calls.Count(static call => call == "describe fake") >= count,
                $"{count} describe calls",
                TimeSpan.FromMinutes(5)
            );
    }

    [Fact]
    public void Start_FailsAgainAndAgain_TheUnreadableStatusIsLoggedOnce()
    {
        _world.Executor.StatusFailure = new SwarmException(SwarmErrorCode.Unavailable, "no engine");
        Fail("start t1");
        _world.Start();
        _world.Until(() => _world.Executor.Calls.Count(static call => call == "start t1") > 10, "several attempts");

        Assert.Single(_log.Events, static name => name == "RuntimeStatusNotRead");
    }

    private void StartTask()
    {
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
    }

    private void Fail(string call) =>
        _world.Executor.Failures[call] = new Queue<Exception>(
            Enumerable.Repeat(new SwarmException(SwarmErrorCode.Unavailable, "no engine"), 1000)
        );
}

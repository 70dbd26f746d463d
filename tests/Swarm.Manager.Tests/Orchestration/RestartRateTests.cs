// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Manager.Tests.Orchestration.Support;
using Condition = Swarm.Api.RestartPolicy.Types.RestartCondition;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>A service whose tasks always fail gets at most one new task per restart delay, and few log entries.</summary>
public sealed class RestartRateTests : IAsyncDisposable
{
    private const double Minute = 60;

    private readonly World _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    /// <summary>The points at which a task can fail: on arrival at the node, during preparation, at startup, and while running.</summary>
    public static TheoryData<TaskState, TaskState> Failures =>
        new()
        {
            { TaskState.Rejected, TaskState.Running }, // The node has no executor for the task, or the spec is invalid.
            { TaskState.Failed, TaskState.Running }, // The image or the program is missing.
            { TaskState.Ready, TaskState.Rejected }, // The start is rejected, for example because a mount is missing.
            { TaskState.Ready, TaskState.Failed },
            { TaskState.Ready, TaskState.Complete },
        };

    [Theory]
    [MemberData(nameof(Failures))]
    public void FailingTask_ReplicatedService_OneReplacementPerDelay(TaskState prepared, TaskState started) =>
        AssertRate(TestSpecs.Replicated("web", 1), prepared, started, delay: 5);

    [Theory]
    [MemberData(nameof(Failures))]
    public void FailingTask_GlobalService_OneReplacementPerDelay(TaskState prepared, TaskState started) =>
        AssertRate(TestSpecs.Global("web"), prepared, started, delay: 5);

    [Theory]
    [MemberData(nameof(Failures))]
    public void FailingTask_LongDelay_OneReplacementPerDelay(TaskState prepared, TaskState started) =>
        AssertRate(TestSpecs.Replicated("web", 1, static s => s.Restart(Condition.Any, delay: 20)), prepared, started, delay: 20);

    [Theory]
    [MemberData(nameof(Failures))]
    public void FailingTask_AfterAnUpdate_OneReplacementPerDelay(TaskState prepared, TaskState started)
    {
        _world.AddNodes(1);
        string id = _world.CreateService(
            TestSpecs.Replicated("web", 1, static s =>
                s.Update = new UpdateConfig { FailureAction = UpdateConfig.Types.FailureAction.Continue }
            )
        );
        _world.Advance(10);
        Fail(prepared, started);
        _world.UpdateService(id, static s => s.WithImage("web:2"));

        AssertRate(delay: 5);
    }

    [Theory]
    [MemberData(nameof(Failures))]
    public void FailingTask_MaxAttempts_LastAsLongAsTheirDelays(TaskState prepared, TaskState started)
    {
        _world.AddNodes(1);
        Fail(prepared, started);
        string id = _world.CreateService(TestSpecs.Replicated("web", 1, static s => s.Restart(Condition.Any, delay: 5, attempts: 3)));

        // After 8 seconds the failure clears, as when an image registry comes back online.
        _world.Advance(8);
        Fail(TaskState.Ready, TaskState.Running);
        _world.Advance(10);

        Assert.Single(_world.Running(id));
    }

    private void AssertRate(ServiceSpec spec, TaskState prepared, TaskState started, double delay)
    {
        _world.AddNodes(1);
        Fail(prepared, started);
        _world.CreateService(spec);
        AssertRate(delay);
    }

    private void AssertRate(double delay)
    {
        int changes = _world.Writes;
        ulong index = _world.View.Index;
        _world.Advance(Minute);

        int created = _world.Changes.Skip(changes).Count(static c => c is { Action: Store.ChangeAction.Create, Subject: ClusterTask });
        int replacements = (int)(Minute / delay);
        Assert.InRange(created, replacements - 1, replacements + 2);

        // A task takes at most 8 entries from creation to deletion.
        Assert.InRange((int)(_world.View.Index - index), 1, 8 * (replacements + 2));
    }

    private void Fail(TaskState prepared, TaskState started)
    {
        _world.OnPrepare = _ => prepared;
        _world.OnRun = _ => started;
    }
}

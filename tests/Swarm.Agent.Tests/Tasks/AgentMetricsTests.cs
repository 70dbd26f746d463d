// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Diagnostics;
using Swarm.Api;
using Swarm.Core;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests;

/// <summary>Tests the agent's metrics.</summary>
public sealed class AgentMetricsTests
{
    private readonly FakeManager _manager = new("a:1");
    private readonly AgentWorld _world;

    public AgentMetricsTests() => _world = new AgentWorld(7, _manager);

    [Fact]
    public void TaskCounts_FollowTheStatesOfTheTasks_AlsoAfterACrash()
    {
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")), Samples.Put(Samples.Task("t2")));
        _world.Start();
        Until((TaskState.Running, 2));

        _world.Executor.World["t2"].Exit(3);
        Until((TaskState.Running, 1), (TaskState.Failed, 1));
        _world.Crash();
        _world.Start();
        Until((TaskState.Running, 1), (TaskState.Failed, 1));

        _world.Until(() => _manager.Sessions.Count == 2 && _manager.Session.Assignments.Count == 1, "the assignments of the next session");
        _manager.Session.Assignments[^1].Send(Samples.Incremental("1", "2", Samples.RemoveTask("t1"), Samples.RemoveTask("t2")));
        Until();
    }

    [Fact]
    public void Operations_OfATask_AreActivities()
    {
        const string id = nameof(Operations_OfATask_AreActivities);
        var ended = new ConcurrentQueue<string>();
        using var durations = new MetricRecorder("swarm.agent.operation.duration");
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == SwarmTelemetry.Agent,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity =>
            {
                if (activity.GetTagItem("swarm.task.id") is id)
                {
                    ended.Enqueue(activity.OperationName);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task(id)));
        _world.Start();
        Until((TaskState.Running, 1));
        _world.Stop(drain: true);

        Assert.Equal(["swarm.task.prepare", "swarm.task.start", "swarm.task.shutdown"], ended);
        Assert.All((string[])["prepare", "start", "shutdown"], o =>
            Assert.NotEmpty(durations.Read(("operation", o), ("outcome", "succeeded")))
        );
    }

    private void Until(params (TaskState State, int Count)[] expected) =>
        _world.Until(
            () => _world.Agent.TaskCounts.Select(static c => (c.Key, c.Value)).SequenceEqual(expected),
            $"the counts {string.Join(' ', expected)}"
        );
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Logs;
using Swarm.Store;

namespace Swarm.EngineApi.Tests.Logs;

public sealed class LogContextsTests
{
    private readonly LogContexts _contexts;
    private StoreView _state = StoreView.FromObjects(1, [CreateTask("t1", "n1"), CreateTask("t2", "n2")]);

    public LogContextsTests() => _contexts = new LogContexts(() => _state, new LogSelector { ServiceIds = { "s" } });

    [Fact]
    public void Complete_LineOfATask_IsUnchanged()
    {
        var context = new LogContext
        {
            TaskId = "t9",
            NodeId = "n9",
            ServiceId = "s",
        };

        Assert.Same(context, _contexts.Complete(context));
    }

    [Fact]
    public void Complete_LineAboutANode_HasATaskOfThisNode()
    {
        _contexts.Complete(
            new LogContext
            {
                TaskId = "t1",
                NodeId = "n1",
                ServiceId = "s",
            }
        );

        Assert.Equal(
            new LogContext
            {
                TaskId = "t2",
                NodeId = "n2",
                ServiceId = "s",
            },
            _contexts.Complete(new LogContext { NodeId = "n2" })
        );
    }

    // The Docker CLI fails if the task has been removed.
    [Fact]
    public void Complete_LineAboutANodeAfterAnUpdate_HasATaskThatExists()
    {
        _contexts.Complete(
            new LogContext
            {
                TaskId = "t1",
                NodeId = "n1",
                ServiceId = "s",
            }
        );
        _state = StoreView.FromObjects(2, [CreateTask("t3", "n1"), CreateTask("t4", "n2")]);

        Assert.Equal("t4", _contexts.Complete(new LogContext { NodeId = "n2" }).TaskId);

        // The CLI knows this task from an earlier line.
        _state = StoreView.FromObjects(3, []);
        Assert.Equal("t1", _contexts.Complete(new LogContext { NodeId = "n2" }).TaskId);
    }

    [Fact]
    public void Complete_LineWithoutAnOrigin_HasTheLastTask()
    {
        Assert.Equal("t1", _contexts.Complete(null).TaskId);
        _contexts.Complete(
            new LogContext
            {
                TaskId = "t2",
                NodeId = "n2",
                ServiceId = "s",
            }
        );

        Assert.Equal("t2", _contexts.Complete(new LogContext()).TaskId);
    }

    private static ClusterTask CreateTask(string id, string nodeId) =>
        new()
        {
            Id = id,
            NodeId = nodeId,
            ServiceId = "s",
        };
}

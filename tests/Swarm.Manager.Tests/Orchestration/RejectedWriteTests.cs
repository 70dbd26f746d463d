// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.Orchestration.Support;
using Swarm.Store;

namespace Swarm.Manager.Tests.Orchestration;

/// <summary>A write that does not fit in a log entry causes an error, but does not block work on other objects.</summary>
public sealed class RejectedWriteTests : IAsyncDisposable
{
    private const int EntryBytes = 8 * 1024;

    private readonly World _world = new(
        writer: new StoreWriterOptions
        {
            VerifyEntries = true,
            DetectMutation = true,
            MaxEntryBytes = EntryBytes,
        }
    );

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Fact]
    public void Restart_OfATaskTooLargeToBeReplaced_DoesNotHoldUpOtherServices()
    {
        _world.AddNodes(2);
        string big = _world.CreateService(TestSpecs.Replicated("big", 1, static s => s.Task.Container.Env.Add(new string('x', 5 * 1024))));
        string web = _world.CreateService(TestSpecs.Replicated("web", 2));
        _world.RunAgents();

        _world.Report(_world.MustRunIn(big, 1).Id, TaskState.Failed);
        _world.Report(_world.MustRunIn(web, 1).Id, TaskState.Failed);
        _world.Advance(10);

        Assert.Equal(2, _world.Running(web).Count);
        Assert.True(_world.Writer.Counters.Errors > 0);
        Assert.True(_world.Writer.IsLeading);
        _world.Scale(web, 4);
        _world.Advance(100);
        Assert.Equal(4, _world.Running(web).Count);
        Assert.True(_world.Writer.Counters.IsIdle);
    }

    [Fact]
    public void Update_OfTasksTooLargeToBeReplaced_DoesNotHoldUpOtherServices()
    {
        _world.AddNodes(2);
        string big = _world.CreateService(TestSpecs.Replicated("big", 1, static s => s.Task.Container.Env.Add(new string('x', 5 * 1024))));
        string web = _world.CreateService(TestSpecs.Replicated("web", 2));
        _world.RunAgents();

        _world.Do(tx =>
        {
            Service service = tx.Get<Service>(big)!;
            tx.Update(service.WithSpec(service.Spec.WithImage("web:2")).WithSpecVersion(new ObjectVersion { Index = tx.EntryIndex }));
        });
        _world.UpdateService(web, static s => s.WithImage("web:2"));
        _world.Advance(60);

        Assert.Equal(["web:2", "web:2"], _world.Running(web).Select(static t => t.Spec.Container.Image));
    }

    [Fact]
    public void Allocation_OfATaskThatNoLongerFits_DoesNotHoldUpOthers()
    {
        _world.AddNodes(1);
        _world.Do(static tx =>
        {
            var task = new ClusterTask
            {
                Id = "a-big",
                DesiredState = TaskState.Running,
                Status = new ClusterTaskStatus { State = TaskState.New },
            };
            task.Annotations = new Annotations { Labels = { ["fill"] = new string('x', EntryBytes - 95) } };
            tx.Create(task);
        });

        string web = _world.CreateService(TestSpecs.Replicated("web", 2));
        _world.Advance(5);

        Assert.Equal(TaskState.New, _world.Get("a-big").ObservedState());
        Assert.Equal(2, _world.Running(web).Count);
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Core;
using Swarm.Store.Tests.Support;

namespace Swarm.Store.Tests.Writer;

/// <summary>Tests the writer's controller and command metrics.</summary>
public sealed class ControllerMetricsTests
{
    [Fact]
    public void Controller_CountsEvents_AreMetricsWithItsName()
    {
        const string name = nameof(Controller_CountsEvents_AreMetricsWithItsName);
        using var events = new MetricRecorder("swarm.store.controller.events");
        using var runs = new MetricRecorder("swarm.store.controller.duration");
        WriterWorld world = new WriterWorld([
            () =>
                new ScriptedController(name)
                {
                    OnRun = static context =>
                    {
                        context.CountEvent("restart");
                        context.CountEvent("restart");
                        context.CountEvent("placement");
                        return false;
                    },
                },
        ]).Lead();

        Assert.Equal([1, 1], events.Read(("controller", name), ("event", "restart")));
        Assert.Equal([1], events.Read(("controller", name), ("event", "placement")));
        Assert.Single(runs.Read(("controller", name)));
        Assert.Empty(world.Manual.Proposed);
    }

    [Fact]
    public async Task Command_InATrace_IsAnActivityUntilItsCommit()
    {
        var ended = new List<Activity>();
        using var request = new Activity("request");
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name == SwarmTelemetry.Store,
            Sample = static (ref ActivityCreationOptions<ActivityContext> _) => ActivitySamplingResult.AllData,
            ActivityStopped = activity =>
            {
                if (activity.Parent == request)
                {
                    ended.Add(activity);
                }
            },
        };
        ActivitySource.AddActivityListener(listener);
        WriterWorld world = new WriterWorld().Lead();

        request.Start();
        Task written = world.Write(static tx => tx.Create(Make.Service("a", "a")));
        request.Stop();
        world.Settle();
        Assert.Empty(ended);
        world.CommitNext();
        await written.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);

        Activity command = Assert.Single(ended);
        Assert.Equal(("swarm.store.command", "test"), (command.OperationName, command.GetTagItem("swarm.store.command.name")));
    }
}

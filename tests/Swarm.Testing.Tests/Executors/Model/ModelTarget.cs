// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;

namespace Swarm.Testing.Tests.Executors;

/// <summary>The target for a simulated executor whose tasks exist only in memory. It has at most one fault.</summary>
internal sealed class ModelTarget(Fault fault, ConformanceFeatures features = ModelTarget.Modeled) : IExecutorConformanceTarget
{
    internal const ConformanceFeatures Modeled =
        ConformanceFeatures.All
        & ~(ConformanceFeatures.Attach | ConformanceFeatures.Files | ConformanceFeatures.Connections | ConformanceFeatures.Commands);

    private readonly SortedDictionary<string, ModelItem> _world = new(StringComparer.Ordinal);
    private int _epoch;

    // This fault only shows if the work does not outlive the agent.
    public ConformanceFeatures Features => fault == Fault.ReportsLostWorkAsSuccess ? features & ~ConformanceFeatures.Adoption : features;

    // With fewer features, the fault may be correct behavior.
    public TimeSpan Timeout => TimeSpan.FromSeconds(fault == Fault.None || features != Modeled ? TestLimits.HangSeconds : 1);

    public ValueTask<IExecutor> CreateExecutorAsync(CancellationToken cancellationToken) => new(new ModelExecutor(_world, fault, ++_epoch));

    public ValueTask DetachAsync(IExecutor executor, CancellationToken cancellationToken)
    {
        if ((Features & ConformanceFeatures.Adoption) == 0)
        {
            _world.Values.ToList().ForEach(static item => item.End(137));
        }

        return ValueTask.CompletedTask;
    }

    public TaskSpec BuildSpec(string taskId, ConformanceWork work)
    {
        _world[taskId] = new ModelItem(work);
        return new TaskSpec { Generic = new GenericRuntimeSpec { Kind = "model" } };
    }

    public ValueTask<WorkObservation> ObserveAsync(ClusterTask task, CancellationToken cancellationToken)
    {
        ModelItem item = _world[task.Id];
        return new(new WorkObservation(item.Running, item.Starts, item.Prepared && !item.Removed));
    }
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Standalone.Engines;
using Swarm.Scheduler;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>
/// Selects an engine for a new container using the cluster scheduler and its placement plugins. This class is deterministic and not
/// thread-safe.
/// </summary>
internal sealed class ContainerPlacer
{
    private readonly ConditionFilter _conditions = new();
    private readonly TaskPlacer _placer;
    private readonly PlacementStrategy _strategy;
    private readonly SeededRandom _random;

    /// <summary>Creates a placer with no engines.</summary>
    public ContainerPlacer(PlacementOptions options, PlacementStrategy strategy, ulong seed)
    {
        PlacementOptions own = options.WithPlugins([]);
        own.Plugins = [.. options.Plugins.Select(plugin => plugin.Name == "constraints" ? _conditions : plugin)];
        _placer = new TaskPlacer(new NodeSet(own));
        _strategy = strategy;
        _random = new SeededRandom(seed);
    }

    private NodeSet Nodes => _placer.Nodes;

    public void SetEngine(EngineDetails engine, bool isReady) =>
        Nodes.AddOrUpdateNode(
            new Node
            {
                Id = engine.Id,
                Spec = new NodeSpec
                {
                    // Standalone engines have no separate node labels, so expose the engine labels to placement plugins as both.
                    Annotations = new Annotations { Name = engine.Name, Labels = { engine.Description.Engine.Labels } },
                    Availability = NodeSpec.Types.Availability.Active,
                },
                Description = engine.Description,
                Status = new NodeStatus
                {
                    State = isReady ? NodeStatus.Types.State.Ready : NodeStatus.Types.State.Down,
                    Addr = engine.IpAddress,
                },
            }
        );

    public void RemoveEngine(string engineId) => Nodes.RemoveNode(engineId);

    /// <summary>Adds or updates a container, releasing its resources if it has exited.</summary>
    public void SetContainer(string engineId, ContainerRecord container, DateTimeOffset now)
    {
        if (!container.IsActive)
        {
            Nodes.RemoveTask(container.Id);
            return;
        }

        Nodes.AddOrUpdateTask(container.Task.WithNodeId(engineId), now);
    }

    /// <summary>Removes a container, or the reservation for a new container.</summary>
    public void RemoveContainer(string id) => Nodes.RemoveTask(id);

    /// <summary>Gets the resources reserved by an engine's containers.</summary>
    public (long NanoCpus, long MemoryBytes) GetReserved(string engineId) =>
        Nodes.TryGetNode(engineId, out NodeInfo? node) && node.Node.Description?.Resources is { } all
            ? (all.NanoCpus - node.FreeNanoCpus, all.MemoryBytes - node.FreeMemoryBytes)
            : (0, 0);

    /// <summary>Selects an engine and reserves the container's resources on it.</summary>
    /// <param name="container">The task that represents the container. Its ID identifies the reservation.</param>
    /// <param name="conditions">The placement conditions.</param>
    /// <returns>The decision, including the engine ID and any plugin reservations.</returns>
    /// <exception cref="EngineApiException">No engine is suitable. The message explains why.</exception>
    public PlacementDecision Place(ClusterTask container, IReadOnlyList<EngineCondition> conditions, DateTimeOffset now)
    {
        HashSet<string> allowed = [.. Nodes.Nodes.Where(static n => n.IsReady).Select(static n => n.Id)];
        if (allowed.Count == 0)
        {
            throw EngineApiException.Unavailable("No Docker Engine is responding. Run \"docker info\" for details.");
        }

        foreach (EngineCondition condition in conditions.Where(static c => !c.IsPreference))
        {
            allowed.IntersectWith(condition.Engines);
            if (allowed.Count == 0)
            {
                throw EngineApiException.Unavailable($"no suitable Docker Engine: {Explain(conditions, condition)}");
            }
        }

        // A preference that no engine can meet is ignored.
        HashSet<string> preferred = [.. allowed];
        foreach (EngineCondition condition in conditions.Where(static c => c.IsPreference))
        {
            if (preferred.Overlaps(condition.Engines))
            {
                preferred.IntersectWith(condition.Engines);
            }
        }

        PlacementDecision decision = Decide(container, preferred, now);
        if (decision.Failure is not null && preferred.Count < allowed.Count)
        {
            decision = Decide(container, allowed, now);
        }

        return decision.Failure is { } failure
            ? throw EngineApiException.Unavailable($"no suitable Docker Engine: {failure.Text}")
            : decision;
    }

    // Lists the engines that match each condition, so the user can see which conditions conflict.
    private string Explain(IReadOnlyList<EngineCondition> conditions, EngineCondition last)
    {
        if (last.Engines.Count == 0)
        {
            return $"none satisfies \"{last.Text}\"";
        }

        IEnumerable<string> texts = conditions
            .Where(static c => !c.IsPreference)
            .Select(condition =>
                $"{condition.Text} ({string.Join(", ", condition.Engines.Select(GetName).Order(StringComparer.Ordinal))})"
            );
        return $"no available engine satisfies all conditions: {string.Join("; ", texts)}";
    }

    private string GetName(string engineId) => Nodes.TryGetNode(engineId, out NodeInfo? node) ? node.Node.Description.Hostname : engineId;

    private PlacementDecision Decide(ClusterTask container, HashSet<string> engines, DateTimeOffset now)
    {
        ClusterTask task = container.Clone();
        task.Status.State = TaskState.Pending;
        _conditions.Engines = engines;
        if (_strategy == PlacementStrategy.BinPack)
        {
            task.ServiceAnnotations.Labels.TryAdd(TaskSettings.BinPackLabel.Name, TaskSettings.BinPackLabel.Format(true));
        }

        return (_strategy == PlacementStrategy.Random ? DecideRandomly(task, engines, now) : null) ?? _placer.Place([task], now)[0];
    }

    // Returns null if no engine is suitable, leaving regular placement to report why.
    private PlacementDecision? DecideRandomly(ClusterTask task, HashSet<string> engines, DateTimeOffset now)
    {
        PlacementDecision[] suitable =
        [
            .. engines
                .Order(StringComparer.Ordinal)
                .Select(engine => _placer.Check(task.WithNodeId(engine)))
                .Where(static decision => decision.Failure is null),
        ];
        if (suitable.Length == 0)
        {
            return null;
        }

        PlacementDecision decision = suitable[_random.Next(suitable.Length)];
        Nodes.AddOrUpdateTask(decision.Apply(Timestamp.FromDateTimeOffset(now)), now);
        return decision;
    }

    /// <summary>Accepts the engines that satisfy the current container's conditions. Replaces the service constraint filter.</summary>
    private sealed class ConditionFilter : IFilterPlugin
    {
        public string Name => "constraints";

        public HashSet<string> Engines { get; set; } = [];

        public string? Filter(PlacementContext context, NodeInfo node) =>
            Engines.Contains(node.Id) ? null : "scheduling constraints not satisfied";
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Scheduler;

namespace Swarm.Client.Internal;

/// <summary>
/// Predicts where new tasks will be placed, using the scheduler's rules. Actual placement may differ if the cluster changes or the managers
/// use custom plugins. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PlacementForecast
{
    /// <summary>The maximum number of tasks in a forecast. Beyond this, a list of nodes is no longer useful.</summary>
    public const int MaxTasks = 2_000;

    private readonly TaskPlacer _placer;
    private readonly Dictionary<string, string> _names;
    private readonly IReadOnlyCollection<ClusterTask> _tasks;
    private readonly DateTimeOffset _now;
    private int _created;

    /// <summary>Creates a forecast from all the nodes and tasks in a cluster.</summary>
    public PlacementForecast(IReadOnlyCollection<Node> nodes, IReadOnlyCollection<ClusterTask> tasks, DateTimeOffset now)
    {
        _now = now;
        _tasks = tasks;
        _names = nodes.ToDictionary(static n => n.Id, NameText.Of, StringComparer.Ordinal);

        // Cluster volume state is not available here, so that filter would reject every node.
        var set = new NodeSet(
            new PlacementOptions { Plugins = [.. PlacementPlugins.Default.Where(static p => p.Name != "cluster-volumes")] }
        );
        foreach (Node node in nodes)
        {
            set.AddOrUpdateNode(node);
        }

        foreach (ClusterTask task in tasks)
        {
            set.AddOrUpdateTask(task, _now);
        }

        _placer = new TaskPlacer(set);
    }

    /// <summary>Simulates draining a node.</summary>
    internal void Drain(Node node, IEnumerable<ClusterTask> tasks)
    {
        _placer.Nodes.AddOrUpdateNode(node.WithSpec((node.Spec ?? new NodeSpec()).WithAvailability(NodeSpec.Types.Availability.Drain)));
        foreach (ClusterTask task in tasks)
        {
            _placer.Nodes.RemoveTask(task.Id);
        }
    }

    /// <summary>Like <see cref="Place"/>, after the service's old tasks have stopped.</summary>
    public (IReadOnlyList<string> Nodes, string Reason) Replace(Service service, int count)
    {
        foreach (ClusterTask old in _tasks.Where(t => t.ServiceId == service.Id))
        {
            _placer.Nodes.RemoveTask(old.Id);
        }

        return Place(service, count);
    }

    /// <summary>Simulates placing new tasks for a service. Subsequent calls take them into account.</summary>
    /// <param name="count">The number of new tasks, at most <see cref="MaxTasks"/>.</param>
    /// <returns>The node name for each placed task, and the reason any others could not be placed.</returns>
    public (IReadOnlyList<string> Nodes, string Reason) Place(Service service, int count)
    {
        ClusterTask[] tasks = [.. Enumerable.Range(0, count).Select(_ => Create(service))];
        IReadOnlyList<PlacementDecision> decisions = _placer.Place(tasks, _now);
        return (
            [.. decisions.Where(static d => d.Failure is null).Select(d => _names.GetValueOrDefault(d.NodeId, d.NodeId))],
            decisions.FirstOrDefault(static d => d.Failure is not null)?.Failure?.Text ?? ""
        );
    }

    private ClusterTask Create(Service service) =>
        new()
        {
            // Any unique ID will do.
            Id = $"new-{++_created}",
            ServiceId = service.Id,

            // A task in an existing slot would count as a replacement, which may exceed the limit per node.
            Slot = uint.MaxValue + (ulong)_created,
            Spec = service.Spec.Task,
            ServiceAnnotations = service.Spec.Annotations,
            Endpoint = service.Endpoint,
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus { State = TaskState.Pending },
        };
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Scheduler;

namespace Swarm.Client.Internal;

/// <summary>
/// Predicts on which nodes new tasks will run, with the rules of the scheduler. The scheduler can decide differently if the cluster changes
/// in the meantime, or if the managers have plugins of their own. Not thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class PlacementForecast
{
    /// <summary>The maximum number of tasks in a forecast. For more tasks, the user needs no list of nodes.</summary>
    public const int MaxTasks = 2_000;

    private readonly TaskPlacer _placer;
    private readonly Dictionary<string, string> _names;
    private readonly IReadOnlyCollection<ClusterTask> _tasks;
    private readonly DateTimeOffset _now;
    private int _created;

    /// <summary>Creates a forecast from all nodes and tasks of a cluster.</summary>
    public PlacementForecast(IReadOnlyCollection<Node> nodes, IReadOnlyCollection<ClusterTask> tasks, DateTimeOffset now)
    {
        _now = now;
        _tasks = tasks;
        _names = nodes.ToDictionary(static n => n.Id, NameText.Of, StringComparer.Ordinal);

        // Cluster volumes are not part of the state here. Without them, their filter would reject all nodes.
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

    /// <summary>Stops all tasks of a node, and prevents new tasks there.</summary>
    internal void Drain(Node node, IEnumerable<ClusterTask> tasks)
    {
        _placer.Nodes.AddOrUpdateNode(node.WithSpec((node.Spec ?? new NodeSpec()).WithAvailability(NodeSpec.Types.Availability.Drain)));
        foreach (ClusterTask task in tasks)
        {
            _placer.Nodes.RemoveTask(task.Id);
        }
    }

    /// <summary>Finds out why no node can run the tasks of a service after an update, although their old tasks have stopped.</summary>
    /// <returns>The reason. Empty if a node can run a task.</returns>
    public string FindObstacle(Service service)
    {
        foreach (ClusterTask old in _tasks.Where(t => t.ServiceId == service.Id))
        {
            _placer.Nodes.RemoveTask(old.Id);
        }

        return Place(service, 1).Reason;
    }

    /// <summary>Places new tasks of a service. Later calls include them.</summary>
    /// <param name="count">The number of new tasks, at most <see cref="MaxTasks"/>.</param>
    /// <returns>The names of the nodes, one for each task that gets a node, and the reason why the other tasks get none.</returns>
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
            // The placer only needs different ids.
            Id = $"new-{++_created}",
            ServiceId = service.Id,
            Slot = (ulong)_created,
            Spec = service.Spec.Task,
            ServiceAnnotations = service.Spec.Annotations,
            Endpoint = service.Endpoint,
            DesiredState = TaskState.Running,
            Status = new ClusterTaskStatus { State = TaskState.Pending },
        };
}

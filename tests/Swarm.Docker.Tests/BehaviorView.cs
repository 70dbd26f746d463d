// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using ContainerListResponse = Docker.DotNet.Models.ContainerListResponse;

namespace Swarm.Docker.Tests;

/// <summary>A snapshot of the manager's tasks and the containers on all engines, including exited containers.</summary>
internal sealed class BehaviorView
{
    private readonly IReadOnlyList<ClusterTask> _known;
    private readonly IReadOnlyList<(int Engine, ContainerListResponse Container)> _containers;
    private readonly (string Task, int Engine)[] _believed;

    public BehaviorView(
        IReadOnlyList<ClusterTask> known,
        IReadOnlyDictionary<string, int> engineOfNode,
        IReadOnlyList<(int Engine, ContainerListResponse Container)> containers
    )
    {
        _known = known;
        _containers = containers;
        Dictionary<string, ulong> desired = known
            .Where(t => t.DesiredState == TaskState.Running && t.Status.State == TaskState.Running)
            .ToDictionary(t => t.Id, t => t.Slot);
        _believed = [.. known.Where(t => desired.ContainsKey(t.Id)).Select(t => (t.Id, engineOfNode.GetValueOrDefault(t.NodeId, -1)))];
        Running =
        [
            .. containers
                .Where(c => c.Container.State == "running")
                .Select(c => (Id: TaskOf(c.Container), c.Engine, c.Container.ID))
                .Select(c => new BehaviorTask(c.Id, desired.GetValueOrDefault(c.Id, ulong.MaxValue), c.Engine, c.ID))
                .OrderBy(t => t.Id, StringComparer.Ordinal),
        ];
    }

    /// <summary>
    /// The running tasks, ordered by id. If this list equals an earlier one, no task was moved, restarted or started twice.
    /// </summary>
    public IReadOnlyList<BehaviorTask> Running { get; }

    /// <summary>The number of containers, including exited ones.</summary>
    public int Containers => _containers.Count;

    /// <summary>The number of tasks known to the manager, including finished ones.</summary>
    public int Known => _known.Count;

    /// <summary>
    /// True if the tasks match the containers: each running task has exactly one running container, on the engine of its node. There are no
    /// other running containers, and no containers of deleted tasks.
    /// </summary>
    public bool Agrees =>
        _believed.Order().SequenceEqual(Running.Select(t => (t.Id, t.Engine)).Order())
        && _containers.All(c => _known.Any(t => t.Id == TaskOf(c.Container)));

    /// <summary>Gets the running tasks on one engine.</summary>
    public IReadOnlyList<BehaviorTask> On(int engine) => [.. Running.Where(t => t.Engine == engine)];

    public override string ToString() =>
        string.Join(
            '\n',
            [
                .. _known.Select(t =>
                    $"task {t.Id} slot {t.Slot} desired {t.DesiredState} actual {t.Status.State} {t.Status.Err} node {t.NodeId}"
                ),
                .. _containers.Select(c => $"engine {c.Engine} {c.Container.State} {string.Join(' ', c.Container.Names!)}"),
            ]
        );

    private static string TaskOf(ContainerListResponse container) =>
        container.Labels!.TryGetValue("com.docker.swarm.task.id", out string? id) ? id : "";
}

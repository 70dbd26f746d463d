// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using TaskFilters = Swarm.Api.ListTasksRequest.Types.Filters;

namespace Swarm.Client;

/// <summary>Waits for the tasks of one node to leave it. Not thread-safe.</summary>
internal sealed partial class DrainWaiter(NodeOperations nodes, TaskOperations tasks, ApiCalls calls, IProgress<string>? progress)
{
    private readonly Dictionary<string, (string Name, HashSet<string> States)> _reported = new(StringComparer.Ordinal);

    public static void RequireDrained(Node node)
    {
        if (node.Spec?.Availability != NodeSpec.Types.Availability.Drain)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"{NameText.Of(node)} is no longer drained, so its remaining tasks will stay"
            );
        }
    }

    public async Task WaitAsync(string id, CancellationToken cancellationToken)
    {
        DateTimeOffset? deadline = null;
        using var cache = new WaitCache(calls, id, token => ReadAsync(id, token), known => Select(id, known.All<ClusterTask>()));
        await cache.ReadAsync(cancellationToken);
        while (true)
        {
            Node node = cache.All<Node>()[0];
            string name = NameText.Of(node);
            RequireDrained(node);
            if (node.Status?.State == NodeStatus.Types.State.Down)
            {
                progress?.Report($"{name} is drained and DOWN. Any tasks still running there will stop when it reconnects.");
                return;
            }

            // Both timestamps come from the leader's clock.
            if (!node.IsDraining() && node.Meta?.UpdatedAt?.ToDateTimeOffset() >= deadline)
            {
                progress?.Report($"The drain deadline for {name} has expired. Stopping the remaining tasks.");
            }

            deadline = DrainRules.FindStart(node.Spec) + DrainRules.FindDeadline(node.Spec);
            ClusterTask[] all = cache.All<ClusterTask>();
            ClusterTask[] left = [.. all.Where(t => t.NodeId == id && MayRun(t))];
            Report(node, left, all);
            if (left.Length == 0)
            {
                progress?.Report($"{name} is drained: no tasks are running on it.");
                return;
            }

            await cache.WaitForChangeAsync(left.Length, TimeSpan.MaxValue, cancellationToken);
        }
    }

    private async Task<IEnumerable<IStoreObject>> ReadAsync(string id, CancellationToken cancellationToken)
    {
        Node node = await nodes.GetAsync(id, cancellationToken);
        IReadOnlyList<ClusterTask> onNode = await tasks.ListAsync(new() { NodeIds = { id } }, cancellationToken);
        var moving = new TaskFilters { ServiceIds = { GetMovingServices(id, onNode) } };
        IReadOnlyList<ClusterTask> others = moving.ServiceIds.Count == 0 ? [] : await tasks.ListAsync(moving, cancellationToken);
        return [node, .. onNode, .. others];
    }

    private static IEnumerable<WatchRequest.Types.WatchEntry> Select(string id, ClusterTask[] known) =>
        [
            WaitCache.Entry("node", new SelectBy { Id = id }),
            WaitCache.Entry("task", new SelectBy { NodeId = id }),
            .. GetMovingServices(id, known).Select(static service => WaitCache.Entry("task", new SelectBy { ServiceId = service })),
        ];

    // Replacements on other nodes explain why a move is stuck. Global tasks have no slot and get no replacement.
    private static IEnumerable<string> GetMovingServices(string id, IEnumerable<ClusterTask> known) =>
        known.Where(t => t.NodeId == id && MayRun(t) && t.MustRun() && t.Slot > 0).Select(static t => t.ServiceId).Distinct();

    // Excludes network attachment tasks, which only connect a user's container to a network.
    private static bool MayRun(ClusterTask task) =>
        (task.ServiceId.Length > 0 || TaskSettings.IsStandalone(task))
        && task.ObservedState() is >= TaskState.Assigned and <= TaskState.Running;

    private void Report(Node node, ClusterTask[] left, ClusterTask[] all)
    {
        foreach (string ended in _reported.Keys.Except(left.Select(static t => t.Id)).ToList())
        {
            progress?.Report($"{_reported[ended].Name} has stopped on {NameText.Of(node)}.");
            _reported.Remove(ended);
        }

        ILookup<(string, ulong), ClusterTask> slots = all.ToLookup(static t => (t.ServiceId, t.Slot));
        foreach (ClusterTask task in left.OrderBy(NameText.Of, StringComparer.Ordinal))
        {
            string state = Describe(task, slots[(task.ServiceId, task.Slot)]);
            string name = TaskSettings.IsStandalone(task) ? $"{NameText.Of(task)} (task {task.Id})" : NameText.Of(task);
            _reported.TryAdd(task.Id, (name, []));

            // Strip IDs before deduplicating, because each attempt's error may name a different task or container.
            if (_reported[task.Id].States.Add(Ids().Replace(state, "")))
            {
                progress?.Report($"{name} {state}.");
            }
        }
    }

    [GeneratedRegex("[0-9a-z]{25,}")]
    private static partial Regex Ids();

    private static bool IsMoving(ClusterTask task) => task.MustRun() && task.IsBeingReplaced();

    private static string Describe(ClusterTask task, IEnumerable<ClusterTask> slot)
    {
        if (!task.MustRun())
        {
            return "is stopping";
        }

        if (!IsMoving(task))
        {
            return "will keep running until the other tasks have moved";
        }

        // A new attempt has no error yet, so keep showing the most recent one.
        string? problem = slot.Where(t => TaskTimes.CreatedAt(t) >= TaskTimes.CreatedAt(task))
            .OrderBy(TaskTimes.CreatedAt)
            .Select(static t => t.GetProblem())
            .LastOrDefault(static reason => reason.Length > 0);
        return problem is null
            ? "is running while another node prepares its replacement"
            : $"is still running because its replacement cannot start: {problem.TrimEnd('.')}";
    }
}

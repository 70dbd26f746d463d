// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Actions;

/// <summary>Predicts what happens to the tasks of a node that is drained. Pure.</summary>
internal sealed class DrainEffects(Node node, ClusterSnapshot state)
{
    /// <summary>Adds the effects and the risks.</summary>
    public void Add(List<string> effects, List<string> warnings)
    {
        ILookup<string, ClusterTask> tasks = state.Tasks.Where(t => t.NodeId == node.Id && t.IsActive()).ToLookup(static t => t.ServiceId);
        Service[] services = [.. state.Services.Where(s => tasks.Contains(s.Id)).OrderBy(ServiceRows.NameOf, StringComparer.Ordinal)];
        Service[] moved = [.. services.Where(static s => !IsGlobal(s))];
        if (services.Length == 0)
        {
            effects.Add("The node runs no tasks of services.");
            return;
        }

        List<Service> stopped = [];
        AddMoves(moved, tasks, effects, warnings, stopped);
        Service[] global = [.. services.Where(IsGlobal)];
        if (global.Length > 0)
        {
            effects.Add($"Stops the tasks of global services without a replacement: {Words.List([.. global.Select(ServiceRows.NameOf)])}.");
        }

        string[] interrupted = [.. moved.Where(s => !stopped.Contains(s) && !RunsElsewhere(s)).Select(ServiceRows.NameOf)];
        if (interrupted.Length > 0)
        {
            warnings.Add(
                $"These services have no running task for a short time, because all their tasks are here: {Words.List(interrupted)}."
            );
        }
    }

    private static bool IsGlobal(Service service) =>
        service.Spec.ModeCase is ServiceSpec.ModeOneofCase.Global or ServiceSpec.ModeOneofCase.GlobalJob;

    private bool RunsElsewhere(Service service) =>
        state.Tasks.Any(t => t.ServiceId == service.Id && t.NodeId != node.Id && t.IsActive() && t.ObservedState() == TaskState.Running);

    // Adds the services that have no task afterwards to the last list.
    private void AddMoves(
        Service[] services,
        ILookup<string, ClusterTask> tasks,
        List<string> effects,
        List<string> warnings,
        List<Service> stopped
    )
    {
        int count = services.Sum(s => tasks[s.Id].Count());
        if (count == 0)
        {
            return;
        }

        if (count > PlacementForecast.MaxTasks)
        {
            effects.Add($"Moves {Words.Count(count, "task")} to other nodes.");
            return;
        }

        var forecast = new PlacementForecast(state);
        forecast.Drain(node, tasks.SelectMany(static t => t));
        var targets = new List<string>();
        foreach (Service service in services)
        {
            int needed = tasks[service.Id].Count();
            (IReadOnlyList<string> nodes, string reason) = forecast.Place(service, needed);
            targets.AddRange(nodes);
            if (nodes.Count == 0 && !RunsElsewhere(service))
            {
                stopped.Add(service);
                warnings.Add($"{ServiceRows.NameOf(service)} stops until you activate {NodeRows.NameOf(node)} again: {reason}.");
            }
            else if (nodes.Count < needed)
            {
                warnings.Add($"{Words.Count(needed - nodes.Count, "task")} of {ServiceRows.NameOf(service)} will wait: {reason}.");
            }
        }

        if (targets.Count > 0)
        {
            effects.Add($"Moves {Words.Count(targets.Count, "task")} to other nodes: {Words.CountBy(targets, "to")}.");
        }
    }
}

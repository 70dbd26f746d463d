// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Scheduler;

namespace Swarm.Dashboard.Actions;

/// <summary>Predicts which tasks start on a node once it is active.</summary>
internal static class ActivationForecast
{
    /// <summary>Gets the name of the service for each task that will start. Standalone tasks are named "run" or "sandbox".</summary>
    /// <param name="node">The node, with the spec that activates it.</param>
    /// <param name="state">The cluster before the change.</param>
    /// <param name="volumes">The cluster's local volumes.</param>
    public static List<string> FindStarts(Node node, ClusterSnapshot state, IReadOnlyList<LocalVolume> volumes)
    {
        // No other node has taken the pending tasks, so only this one needs to be considered.
        ILookup<bool, ClusterTask> isPending = state
            .Tasks.Where(static t => t.MustRun())
            .ToLookup(static t => t.ObservedState() == TaskState.Pending);
        ClusterTask[] present = [.. isPending[false].Where(t => t.NodeId == node.Id)];

        // The annotations mark a task that a drain is replacing. It now stays, so it counts toward its service's limit again.
        var forecast = new PlacementForecast([node], [.. present.Select(static t => t.WithAnnotations(null))], state.Now);
        HashSet<(string, ulong)> occupied = [.. present.Select(static t => (t.ServiceId, t.Slot))];
        HashSet<string> slotsWithData = [.. volumes.Where(v => v.NodeId == node.Id).SelectMany(static v => v.Slots)];

        IEnumerable<Service> global = state.Services.Where(s =>
            s.Spec.Global is not null && !Array.Exists(present, t => t.ServiceId == s.Id && SpecNormalizer.HasCurrentWork(t, s))
        );
        IEnumerable<Service> waiting = isPending[true].Where(MayStartHere).Select(ToService);
        List<string> starts = [];
        foreach (Service service in global.Concat(waiting).Take(PlacementForecast.MaxTasks))
        {
            if (forecast.Place(service, 1).Nodes.Count > 0)
            {
                starts.Add(service.Spec.Annotations?.Name ?? service.Id);
            }
        }

        return starts;

        // A pending task that already has a node belongs to a global service, or must return to its files.
        bool MayStartHere(ClusterTask task)
        {
            // A drain had created it for a task that now stays.
            if (task.Slot > 0 && occupied.Contains((task.ServiceId, task.Slot)))
            {
                return false;
            }

            if (task.NodeId.Length > 0)
            {
                return task.NodeId == node.Id && !state.Services.Any(s => s.Id == task.ServiceId && s.Spec.Global is not null);
            }

            return !PendingReason.Has(task, PlacementReason.DataNotAvailable)
                || slotsWithData.Contains(string.Create(CultureInfo.InvariantCulture, $"{task.ServiceAnnotations?.Name}.{task.Slot}"));
        }
    }

    private static Service ToService(ClusterTask task) =>
        new()
        {
            Id = task.ServiceId,
            Spec = new ServiceSpec { Annotations = task.ServiceAnnotations, Task = task.Spec },
            Endpoint = task.Endpoint,
        };
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.EngineApi.Tasks;

/// <summary>Handles the task routes.</summary>
internal sealed class TaskRoutes(ClusterAccess cluster)
{
    public static void Map(RouteGroup<TaskRoutes> routes)
    {
        routes.Get("/tasks", static (r, request) => r.ListAsync(request));
        routes.Get("/tasks/{id}", static (r, request) => r.GetAsync(request));
    }

    private async Task GetAsync(EngineRequest request) =>
        await request.WriteAsync(TaskMapping.ToDocker(await cluster.FindAsync<ClusterTask>(request, "task")));

    // Hot path: every docker command that is waiting for a service polls its tasks five times per second.
    private async Task ListAsync(EngineRequest request)
    {
        Filters filters = request.ReadFilters("_up-to-date", "desired-state", "id", "label", "name", "node", "runtime", "service");
        StoreView state = await cluster.ReadForListAsync(request, "task");
        string[] services = [.. filters["service"].Select(reference => ClusterObjects.Find<Service>(state, "service", reference).Id)];
        string[] nodes = [.. filters["node"].Select(reference => ClusterObjects.Find<Node>(state, "node", reference).Id)];
        List<TaskState> states = EnumText.ReadFilter<TaskState>(filters, "desired-state");

        // The Docker CLI sends this filter while waiting for a service, and shows only the newest task in each slot.
        bool mustBeUpToDate = filters["_up-to-date"].Count > 0;
        ILookup<object, ClusterTask>? slots = mustBeUpToDate ? GetCandidates(state, services, nodes).ToLookup(GetSlot) : null;
        List<DockerTask> tasks =
        [
            .. ClusterObjects
                .InOrder(GetCandidates(state, services, nodes))
                .Where(t =>
                    (nodes.Length == 0 || nodes.Contains(t.NodeId))
                    && filters.MatchesPrefix("id", t.Id)
                    && (!filters.Has("name") || filters.MatchesPrefix("name", ObjectNaming.GetName(t)))
                    && filters.MatchesLabels("label", t.ServiceAnnotations?.Labels)
                    && (states.Count == 0 || states.Contains(t.DesiredState))
                    && ClusterObjects.MatchesRuntime(filters, t.Spec)
                    && !IsAbandoned(state, t)
                    && (!mustBeUpToDate || IsUpToDate(state, t))
                )
                .Select(t => TaskMapping.ToDocker(t, slots is null || t.ObservedState() == TaskState.Running ? [] : slots[GetSlot(t)])),
        ];
        await request.WriteAsync(tasks);
    }

    // Hide these tasks because 'docker stack rm' waits for them to stop, which a node that is down can't report.
    private static bool IsAbandoned(IStoreReader state, ClusterTask task) =>
        task is { DesiredState: TaskState.Remove, ServiceId.Length: > 0 }
        && state.Get<Service>(task.ServiceId) is null
        && state.Get<Node>(task.NodeId)?.Status?.State == NodeStatus.Types.State.Down;

    // In a global service, each node is a slot.
    private static object GetSlot(ClusterTask task) => (task.ServiceId, task.Slot, task.Slot == 0 ? task.NodeId : "");

    private static IEnumerable<ClusterTask> GetCandidates(IStoreReader state, string[] services, string[] nodes)
    {
        if (services.Length > 0)
        {
            return services.Distinct().SelectMany(state.TasksByService);
        }

        if (nodes.Length > 0)
        {
            return nodes.Distinct().SelectMany(state.TasksByNode);
        }

        return state.All<ClusterTask>();
    }

    private static bool IsUpToDate(IStoreReader state, ClusterTask task) =>
        state.Get<Service>(task.ServiceId) is { } service && TaskFreshness.IsUpToDate(task, service, state.Get<Node>(task.NodeId));
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Assignments;

/// <summary>
/// Resolves a task's secrets and configs. Managers send driver-backed secrets per task, with IDs of the form SECRET.TASK. This class is
/// thread-safe.
/// </summary>
/// <param name="node">The node's secrets and configs.</param>
internal sealed class TaskDependencies(ITaskDependencies node, string taskId) : ITaskDependencies
{
    public ITaskNetworks Networks => node.Networks;

    public Secret? GetSecret(string id) => node.GetSecret($"{id}.{taskId}")?.WithId(id) ?? node.GetSecret(id);

    public Config? GetConfig(string id) => node.GetConfig(id);

    public Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
        node.GetNodeAddressesAsync(cancellationToken);

    public string? GetVolumePath(string id) => node.GetVolumePath(id);

    /// <summary>Gets every ID under which the node might store a task's secrets and configs.</summary>
    internal static IEnumerable<string> GetIds(ClusterTask task)
    {
        IEnumerable<string> ids = (task.Spec?.ResourceReferences ?? [])
            .Where(static r => r.ResourceType is ResourceType.Secret or ResourceType.Config)
            .Select(static r => r.ResourceId);
        if (task.Spec?.Container is { } container)
        {
            ids = [.. ids, .. container.Secrets.Select(static s => s.SecretId), .. container.Configs.Select(static c => c.ConfigId)];
        }

        return ids.SelectMany(id => new[] { id, $"{id}.{task.Id}" });
    }
}

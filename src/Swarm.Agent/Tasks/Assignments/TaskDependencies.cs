// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Assignments;

/// <summary>
/// The secrets and configs of one task. Managers send the data of secret drivers for each task separately, with an id of the form
/// SECRET.TASK. Thread-safe.
/// </summary>
/// <param name="node">The secrets and configs of the node.</param>
internal sealed class TaskDependencies(ITaskDependencies node, string taskId) : ITaskDependencies
{
    public ITaskNetworks Networks => node.Networks;

    public Secret? GetSecret(string id) => node.GetSecret($"{id}.{taskId}")?.WithId(id) ?? node.GetSecret(id);

    public Config? GetConfig(string id) => node.GetConfig(id);

    public Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
        node.GetNodeAddressesAsync(cancellationToken);

    public string? GetVolumePath(string id) => node.GetVolumePath(id);

    /// <summary>Gets the ids under which the node can have the secrets and configs of a task. Empty if the task uses none.</summary>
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

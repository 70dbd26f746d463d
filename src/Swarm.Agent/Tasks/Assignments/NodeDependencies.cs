// SPDX-License-Identifier: Apache-2.0
using System.Collections.Immutable;
using System.Net;
using Swarm.Api.Objects;
using Swarm.Runtime;
using Swarm.Runtime.Internal;

namespace Swarm.Agent.Assignments;

/// <summary>
/// Holds the node's assigned secrets and configs, in memory only. They can be read from any thread but are written only in the agent's
/// mailbox.
/// </summary>
/// <param name="networks">Connects tasks to networks.</param>
/// <param name="getVolumePath">Gets the path of a cluster volume. Can be called from any thread.</param>
internal sealed class NodeDependencies(ITaskNetworks networks, Func<string, string?> getVolumePath) : ITaskDependencies
{
    private ImmutableSortedDictionary<string, Secret> _secrets = ImmutableSortedDictionary.Create<string, Secret>(StringComparer.Ordinal);

    private ImmutableSortedDictionary<string, Config> _configs = ImmutableSortedDictionary.Create<string, Config>(StringComparer.Ordinal);

    public ITaskNetworks Networks => networks;

    /// <summary>Waits until a task's cluster volumes are available. Can be called from any thread.</summary>
    public Func<ClusterTask, CancellationToken, Task> WhenVolumesAvailable { get; init; } = static (_, _) => Task.CompletedTask;

    /// <summary>Reads the nodes' public addresses. Can be called from any thread.</summary>
    public Func<CancellationToken, Task<IReadOnlyList<IPAddress>>> ReadNodeAddresses { get; init; } =
        static _ => throw new TaskControllerException("the node addresses are not available");

    public Secret? GetSecret(string id) => Volatile.Read(ref _secrets).GetValueOrDefault(id);

    public Config? GetConfig(string id) => Volatile.Read(ref _configs).GetValueOrDefault(id);

    public Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
        ReadNodeAddresses(cancellationToken);

    public string? GetVolumePath(string id) => getVolumePath(id);

    internal void Put(Secret secret) => Volatile.Write(ref _secrets, _secrets.SetItem(secret.Id, secret));

    internal void Put(Config config) => Volatile.Write(ref _configs, _configs.SetItem(config.Id, config));

    internal void RemoveSecret(string id) => Volatile.Write(ref _secrets, _secrets.Remove(id));

    internal void RemoveConfig(string id) => Volatile.Write(ref _configs, _configs.Remove(id));
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Tests.Networks;

/// <summary>Cluster networks, and the node component that connects tasks to them.</summary>
internal sealed class ClusterNetworks(params ContainerNetwork[] networks) : ITaskDependencies, ITaskNetworks, IAttachableNetworks
{
    public event EventHandler? Changed;

    public string Driver { get; init; } = "";

    public IReadOnlyList<ContainerNetwork>? Networks { get; set; } = [];

    public IReadOnlyCollection<string> Endpoints { get; set; } = [];

    public IReadOnlyCollection<string> Disconnected { get; set; } = [];

    public IReadOnlyDictionary<string, string> Attachments { get; init; } = new Dictionary<string, string>();

    public List<string> RemovedEndpoints { get; } = [];

    public Action OnEndpointsRemoved { get; init; } = static () => { };

    public List<string> DrainedTasks { get; } = [];

    public IAttachableNetworks? Attachable => this;

    ITaskNetworks ITaskDependencies.Networks => this;

    public static ContainerNetwork Of(string name, int number, params string[] addresses) =>
        new(name + "-id", name, "swarm-n1", [IPNetwork.Parse($"10.0.{number}.0/24")])
        {
            Gateways = [IPAddress.Parse($"10.0.{number}.1")],
            Options = new SortedDictionary<string, string>(StringComparer.Ordinal) { ["id"] = name + "-id" },
            Addresses = [.. addresses.Select(IPAddress.Parse)],
            DnsServers = [IPAddress.Parse($"10.0.{number}.2")],
        };

    /// <summary>Adds the networks to a task, as managers do.</summary>
    public static ClusterTask Join(ClusterTask task, params ContainerNetwork[] joined)
    {
        task.Networks.AddRange(
            joined.Select(static n => new NetworkAttachment
            {
                Network = new Network
                {
                    Id = n.Id,
                    Spec = new NetworkSpec { Annotations = new Annotations { Name = n.Name } },
                },
                Addresses = { n.Addresses.Select(static a => $"{a}/24") },
                Aliases = { "alias" },
            })
        );
        return task;
    }

    public void Change(params ContainerNetwork[] attachable)
    {
        Networks = attachable;
        Changed?.Invoke(this, EventArgs.Empty);
    }

    public Secret? GetSecret(string id) => null;

    public Config? GetConfig(string id) => null;

    public Task<TaskNamespace?> CreateNamespaceAsync(ClusterTask task, CancellationToken cancellationToken = default) =>
        Task.FromResult<TaskNamespace?>(null);

    public Task<IReadOnlyList<ContainerNetwork>> GetContainerNetworksAsync(
        ClusterTask task,
        CancellationToken cancellationToken = default
    ) => Task.FromResult<IReadOnlyList<ContainerNetwork>>([.. networks.Where(n => task.Networks.Any(t => t.Network.Id == n.Id))]);

    public Task DrainAsync(ClusterTask task, CancellationToken cancellationToken = default)
    {
        DrainedTasks.Add(task.Id);
        return Task.CompletedTask;
    }

    public Task ReleaseAsync(string taskId, CancellationToken cancellationToken = default) => Task.CompletedTask;

    public Task RemoveEndpointsAsync(IReadOnlyCollection<string> endpointIds, CancellationToken cancellationToken = default)
    {
        RemovedEndpoints.AddRange(endpointIds);
        OnEndpointsRemoved();
        return Task.CompletedTask;
    }
}

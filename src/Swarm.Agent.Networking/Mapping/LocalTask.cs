// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>A task of this node whose processes run in their own network namespace. Immutable.</summary>
/// <param name="Id">The id of the task.</param>
/// <param name="Namespace">The name of the namespace.</param>
/// <param name="Networks">The networks, in the order of the task.</param>
/// <param name="Ports">The ports that only this node publishes.</param>
internal sealed record LocalTask(string Id, string Namespace, IReadOnlyList<LocalTaskNetwork> Networks, IReadOnlyList<PortConfig> Ports)
{
    /// <summary>Whether the task may reach only its own networks. This still holds after the managers forget the task.</summary>
    public bool IsInternal { get; init; }

    /// <summary>Gets the networks of a task that need a namespace.</summary>
    /// <returns>The task. Null if its processes run in the network of the node.</returns>
    public static LocalTask? Create(ClusterTask task, string namespaceName)
    {
        LocalTaskNetwork[] networks =
        [
            .. task
                .Networks.Where(static n => n.Network is not null && !n.Network.IsNodeLocal() && n.Addresses.Count > 0)
                .Select(static n => new LocalTaskNetwork(
                    n.Network.Id,
                    [.. n.Addresses.Select(NetworkObjects.ParseAddress).OfType<IPAddress>()]
                )),
        ];
        return networks.Length == 0
            ? null
            : new LocalTask(
                task.Id,
                namespaceName,
                networks,
                [
                    .. (task.Endpoint?.Ports ?? []).Where(static p =>
                        p.PublishMode == PortConfig.Types.PublishMode.Host && p.PublishedPort != 0
                    ),
                ]
            )
            {
                IsInternal = NetworkObjects.IsInternal(task),
            };
    }

    /// <summary>Gets the name of the link to a network.</summary>
    public static string GetInterface(int index) => $"eth{index}";
}

/// <summary>The addresses of a task in one network.</summary>
internal sealed record LocalTaskNetwork(string Id, IReadOnlyList<IPAddress> Addresses);

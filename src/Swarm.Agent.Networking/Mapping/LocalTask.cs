// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>An immutable description of a local task that runs in a dedicated network namespace.</summary>
/// <param name="Id">The task ID.</param>
/// <param name="Namespace">The name of the namespace.</param>
/// <param name="Networks">The networks, in the order that the task lists them.</param>
/// <param name="Ports">The ports published in host mode.</param>
internal sealed record LocalTask(string Id, string Namespace, IReadOnlyList<LocalTaskNetwork> Networks, IReadOnlyList<PortConfig> Ports)
{
    /// <summary>Whether the task may reach only its own networks. This still holds after the managers forget the task.</summary>
    public bool IsInternal { get; init; }

    /// <summary>Creates a local task from a cluster task's network attachments.</summary>
    /// <returns>The local task, or null if it uses the host's network.</returns>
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

    /// <summary>Gets the interface name for the network at the given index.</summary>
    public static string GetInterface(int index) => $"eth{index}";
}

/// <summary>The addresses of a task in one network.</summary>
internal sealed record LocalTaskNetwork(string Id, IReadOnlyList<IPAddress> Addresses);

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Finds the services and tasks that use a cluster's networks. Thread-safe.</summary>
internal static class NetworkUsers
{
    /// <summary>Determines whether tasks with this endpoint must join the ingress network.</summary>
    /// <param name="endpoint">A service's endpoint spec, or null.</param>
    /// <returns>True if at least one port is published on all nodes.</returns>
    public static bool NeedsIngress(EndpointSpec? endpoint)
    {
        for (int i = 0; i < endpoint?.Ports.Count; i++)
        {
            if (endpoint.Ports[i].PublishMode == PortConfig.Types.PublishMode.Ingress)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Finds the ingress network, which serves published ports.</summary>
    /// <param name="state">The cluster state.</param>
    /// <returns>The network, or null if a user has removed it.</returns>
    public static Network? FindIngress(IStoreReader state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return state.GetByName<Network>(NetworkObjects.Ingress) is { } named && named.IsIngress()
            ? named
            : state.All<Network>().FirstOrDefault(static n => n.IsIngress());
    }

    /// <summary>Finds an object whose use of a network prevents its removal.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="networkId">The network ID.</param>
    /// <returns>
    /// A <see cref="Service"/>, a <see cref="ClusterTask"/> (a manually attached container or a task that an update has yet to replace), or
    /// null if the network is unused or doesn't exist.
    /// </returns>
    public static IStoreObject? FindUser(IStoreReader state, string networkId)
    {
        ArgumentNullException.ThrowIfNull(state);
        if (state.Get<Network>(networkId) is not { } network)
        {
            return null;
        }

        bool isIngress = network.IsIngress();
        Service? service = isIngress
            ? state.All<Service>().FirstOrDefault(static s => NeedsIngress(s.Spec?.Endpoint))
            : state.ServicesByNetwork(networkId).Concat(state.ServicesByNetwork(network.Spec?.Annotations?.Name ?? "")).FirstOrDefault();
        if (service is not null)
        {
            return service;
        }

        return isIngress ? null : FindTask(state, networkId);
    }

    /// <summary>Gets the networks that a service requests. Older clients set them on the service spec instead of the task spec.</summary>
    public static RepeatedField<NetworkAttachmentConfig> GetNetworks(TaskSpec? task, ServiceSpec? service)
    {
#pragma warning disable CS0612 // Old clients still set this field.
        return task is { Networks.Count: > 0 } ? task.Networks : service?.Networks ?? [];
#pragma warning restore CS0612
    }

    // Only nodes attached to the network can have tasks on it, so scan just those. Ignore tasks of removed services, which the orchestrator
    // is about to stop.
    private static ClusterTask? FindTask(IStoreReader state, string networkId) =>
        state.TasksByService("").FirstOrDefault(t => Uses(t, networkId))
        ?? state
            .All<Node>()
            .Where(n => n.Attachments.Any(a => a.Network?.Id == networkId))
            .SelectMany(n => state.TasksByNode(n.Id))
            .FirstOrDefault(t => Uses(t, networkId) && (t.ServiceId.Length == 0 || state.Get<Service>(t.ServiceId) is not null));

    private static bool Uses(ClusterTask task, string networkId) =>
        task.DesiredState <= TaskState.Complete
        && task.HoldsResources()
        && (task.Networks.Any(a => a.Network?.Id == networkId) || (task.Spec?.Networks.Any(a => a.Target == networkId) ?? false));
}

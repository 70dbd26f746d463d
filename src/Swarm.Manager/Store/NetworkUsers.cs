// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Finds what uses the networks of a cluster. Thread-safe.</summary>
public static class NetworkUsers
{
    /// <summary>Gets whether tasks with this endpoint must join the ingress network.</summary>
    /// <param name="endpoint">The requested endpoint of a service, or null.</param>
    /// <returns>True if at least one port is published on all nodes.</returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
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

    /// <summary>Finds the network for published ports.</summary>
    /// <param name="state">The state of the cluster.</param>
    /// <returns>The network. Null if a user removed it.</returns>
    internal static Network? FindIngress(IStoreReader state)
    {
        ArgumentNullException.ThrowIfNull(state);
        return state.GetByName<Network>(NetworkObjects.Ingress) is { } named && named.IsIngress()
            ? named
            : state.All<Network>().FirstOrDefault(static n => n.IsIngress());
    }

    /// <summary>Finds an object that still needs a network, so that the network cannot be removed.</summary>
    /// <param name="state">The state of the cluster.</param>
    /// <param name="networkId">The id of the network.</param>
    /// <returns>
    /// A <see cref="Service"/>, or a <see cref="ClusterTask"/>: a container that a user attached, or a task that an update
    /// has not replaced yet. Null if the network can be removed, or does not exist.
    /// </returns>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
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

    /// <summary>Gets the networks that a service requests. Old clients set them in the service instead of the task.</summary>
    internal static RepeatedField<NetworkAttachmentConfig> GetNetworks(TaskSpec? task, ServiceSpec? service)
    {
#pragma warning disable CS0612 // Old clients still set this field.
        return task is { Networks.Count: > 0 } ? task.Networks : service?.Networks ?? [];
#pragma warning restore CS0612
    }

    // Each node with tasks of a network is attached to the network, so only the tasks of these nodes are read. The tasks of a removed
    // service will stop, but the orchestrator may not have written this yet.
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

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Manager.Tests.Networking;

/// <summary>Creates objects with the networks that an allocator would store.</summary>
internal static class NetworkSamples
{
    public static Network Network(string id, bool isAttachable = false) =>
        new()
        {
            Id = id,
            Spec = new NetworkSpec
            {
                Annotations = new Annotations { Name = id },
                Attachable = isAttachable,
            },
            DriverState = new Driver { Name = "overlay" },
        };

    public static Node Node(string id, params string[] networks)
    {
        Node node = TestObjects.Node(id, NodeStatus.Types.State.Ready);
        node.Status.Addr = $"address-of-{id}";
        node.Attachments.AddRange(networks.Select(network => Attachment(network, id)));
        return node;
    }

    public static ClusterTask Task(string id, string nodeId, TaskState state, params string[] networks) =>
        TestObjects.Task(id, nodeId, state).WithNetworks(networks.Select(network => Attachment(network, id)));

    /// <summary>Creates the attachment task of a standalone container whose node has reported its names, without validating them.</summary>
    public static ClusterTask Attach(ClusterTask task, params string[] names)
    {
        ClusterTask attachment = task.Clone();
        attachment.ServiceId = "";
        attachment.Spec = new TaskSpec { Attachment = new NetworkAttachmentSpec() };
        attachment.Status.Message = "started" + StatusText.CreateTag("names", names);
        return attachment;
    }

    public static Service Service(string id, params string[] networks)
    {
        var spec = new ServiceSpec { Annotations = new Annotations { Name = id } };
        var service = new Service
        {
            Id = id,
            Spec = spec,
            Endpoint = new Endpoint(),
        };
        service.Endpoint.VirtualIps.AddRange(
            networks.Select(network => new Endpoint.Types.VirtualIP { NetworkId = network, Addr = AddressOf(network, id) })
        );
        return service;
    }

    public static string AddressOf(string network, string id) => $"{id}-in-{network}/24";

    private static NetworkAttachment Attachment(string network, string id) =>
        new()
        {
            Network = new Network { Id = network },
            Addresses = { AddressOf(network, id) },
        };
}

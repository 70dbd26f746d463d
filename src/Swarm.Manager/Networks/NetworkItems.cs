// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using State = Swarm.Api.Ext.NetworkTask.Types.State;

namespace Swarm.Manager;

/// <summary>Converts stored objects to the network items sent to nodes.</summary>
internal static class NetworkItems
{
    /// <summary>Creates the item for a node.</summary>
    /// <returns>
    /// The item, or null if the node has no network address, has never connected to a manager, or is a Docker Engine. Engines respond only
    /// to gossip members, which learn their endpoints through gossip.
    /// </returns>
    public static NetworkItem? Create(Node? node)
    {
        if (
            node is null
            || DockerWorkers.IsDockerEngine(node)
            || ReportedAddress.GetDataPath(node) is not { Length: > 0 } address
            || !node.Attachments.Any(HasAddresses)
        )
        {
            return null;
        }

        var host = new NetworkHost { Id = node.Id, Address = address };
        host.Balancers.AddRange(node.Attachments.Where(HasAddresses).Select(static a => ToAddresses(a, aliases: [])));
        return new NetworkItem(new NetworkChange { Host = host });
    }

    /// <summary>Creates the item for a service.</summary>
    /// <returns>The item, or null if the service has neither an address nor a DNS name on any network.</returns>
    public static NetworkItem? Create(Service? service)
    {
        if (service?.Spec is not { } spec)
        {
            return null;
        }

        string? stack = null;
        spec.Annotations?.Labels.TryGetValue(ObjectNaming.StackLabel, out stack);
        var item = new NetworkService
        {
            Id = service.Id,
            Name = spec.Annotations?.Name ?? "",
            Stack = stack ?? "",
        };
        IReadOnlyList<NetworkAttachmentConfig> requested = GetRequestedNetworks(spec);
        item.VirtualAddresses.AddRange(
            spec.Endpoint?.Mode == EndpointSpec.Types.ResolutionMode.Dnsrr
                ? requested.Select(static n => n.Target).Distinct(StringComparer.Ordinal).Select(id => ToAddresses(id, [], requested))
                : (service.Endpoint?.VirtualIps ?? [])
                    .Where(static v => v.Addr.Length > 0)
                    .Select(v => ToAddresses(v.NetworkId, [v.Addr], requested))
        );
        if (item.VirtualAddresses.Count == 0)
        {
            return null;
        }

        item.ScalesToZero = ScalingSettings.Find(spec)?.Min == 0;
        item.Ports.AddRange(
            (service.Endpoint?.Ports ?? [])
                .Where(static p => p.PublishMode == PortConfig.Types.PublishMode.Ingress && p.PublishedPort != 0)
                .Select(port => ToPublishedPort(port, PublishOptions.Get(spec.Annotations, port)))
        );
        return new NetworkItem(new NetworkChange { Service = item });
    }

    /// <summary>Creates the item for a task.</summary>
    /// <param name="task">The task, or null.</param>
    /// <param name="node">The task's node, or null if it does not exist.</param>
    /// <param name="isStopping">Whether the node has reported that it is stopping the task.</param>
    /// <returns>The item, or null if the task has no addresses, is unassigned, runs on a Docker Engine, or has stopped.</returns>
    public static NetworkItem? Create(ClusterTask? task, Node? node, bool isStopping = false)
    {
        if (
            task is null
            || node is null
            || task.ObservedState() is < TaskState.Assigned or > TaskState.Running
            || !task.Networks.Any(HasAddresses)
            || DockerWorkers.IsDockerEngine(node)
        )
        {
            return null;
        }

        bool hasService = task.ServiceId.Length > 0;

        // A node chooses its containers' names itself, so one that runs hostile code could use them to attract other nodes' traffic.
        bool mayHaveNames = task.Spec?.Attachment is null || ReservedNodes.Of(node).Length == 0;
        string[] reported = mayHaveNames ? ContainerNames.Read(task) : [];
        var item = new NetworkTask
        {
            Id = task.Id,
            Name = hasService ? ObjectNaming.GetName(task) : reported.FirstOrDefault() ?? task.Annotations?.Name ?? "",
            ServiceId = task.ServiceId,
            NodeId = task.NodeId,
            State = GetState(task, node, isStopping),
            Hostname = GetHostname(task, node),
            IsInternal = NetworkObjects.IsInternal(task),
            IsStandalone = TaskSettings.IsStandalone(task),
        };
        foreach (NetworkAttachment attachment in task.Networks.Where(HasAddresses))
        {
            IEnumerable<string> requested = hasService ? [] : attachment.Aliases;
            bool hasNames = mayHaveNames && !attachment.Network.IsIngress();
            item.Networks.Add(ToAddresses(attachment, hasNames ? [.. requested, .. reported.Skip(1), .. GetShortId(task)] : []));
        }

        if (
            ClientAddresses.IsInIngress(task)
            && ClientAddresses.GetSourceNatReason(node).Length == 0
            && ClientAddresses.GetSourceNatReason(task).Length == 0
        )
        {
            item.AcceptsClientAddresses = true;
            item.OtherRanges.AddRange(ClientAddresses.GetOtherRanges(task).Select(static r => r.ToString()));
        }

        return new NetworkItem(new NetworkChange { Task = item });
    }

    /// <summary>Checks whether an attachment has an address in a network that spans several nodes.</summary>
    public static bool HasAddresses(NetworkAttachment attachment) => attachment.Network is not null && attachment.Addresses.Count > 0;

    /// <summary>Checks whether a network is attachable, in which case every node needs its definition.</summary>
    public static bool IsOffered(Network network) =>
        network.Spec?.Attachable == true && network.DriverState is not null && !network.PendingDelete;

    private static State GetState(ClusterTask task, Node node, bool isStopping)
    {
        bool isDrained = node.Spec?.Availability == NodeSpec.Types.Availability.Drain && !node.IsDraining() && task.ServiceId.Length > 0;
        bool mayRun = task.ObservedState() == TaskState.Running && task.DesiredState < TaskState.Remove;
        if (node.Status?.State == NodeStatus.Types.State.Down)
        {
            return mayRun ? State.Unreachable : State.Starting;
        }

        if (task.DesiredState > TaskState.Complete || isStopping || isDrained || node.IsLeaving())
        {
            return State.Draining;
        }

        if (task.ObservedState() == TaskState.Running)
        {
            return State.Ready;
        }

        return State.Starting;
    }

    // Waiting until the task is running lets the name travel with that state change, instead of costing each node another message.
    private static string[] GetShortId(ClusterTask task) =>
        task.ObservedState() == TaskState.Running && ContainerNames.GetShortId(task.Status.Container?.ContainerId) is { Length: > 0 } id
            ? [id]
            : [];

    private static string GetHostname(ClusterTask task, Node node)
    {
        try
        {
            return new TaskTemplate(task, node.Description).Expand(task.Spec?.Container?.Hostname ?? "");
        }
        catch (FormatException)
        {
            // The executor rejects the task with the same error.
            return "";
        }
    }

    private static IReadOnlyList<NetworkAttachmentConfig> GetRequestedNetworks(ServiceSpec spec)
    {
#pragma warning disable CS0612 // Old clients still set this field.
        RepeatedField<NetworkAttachmentConfig> old = spec.Networks;
#pragma warning restore CS0612
        return spec.Task is { Networks.Count: > 0 } task ? task.Networks : old;
    }

    private static NetworkAddresses ToAddresses(NetworkAttachment attachment, string[] aliases)
    {
        var addresses = new NetworkAddresses { NetworkId = attachment.Network.Id };
        addresses.Addresses.AddRange(attachment.Addresses);
        addresses.Aliases.AddRange(aliases.Distinct(StringComparer.OrdinalIgnoreCase));
        return addresses;
    }

    private static NetworkAddresses ToAddresses(
        string networkId,
        IEnumerable<string> virtualAddresses,
        IReadOnlyList<NetworkAttachmentConfig> requested
    )
    {
        var addresses = new NetworkAddresses { NetworkId = networkId };
        addresses.Addresses.AddRange(virtualAddresses);
        addresses.Aliases.AddRange(requested.Where(n => n.Target == networkId).SelectMany(static n => n.Aliases));
        return addresses;
    }

    private static PublishedServicePort ToPublishedPort(PortConfig port, PublishOptions options) =>
        new()
        {
            Port = port,
            IsLocal = options.IsLocal,
            IsTranslated = !options.PreserveClientAddress,
            HostAddress = options.HostAddress?.ToString() ?? "",
        };
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// The service with which a node attaches containers of its users to networks of the cluster, for example after
/// <c>docker run --network NAME</c>. An attachment is a task without a service. The allocator gives it an address, and the node receives
/// the task. Thread-safe.
/// </summary>
/// <param name="writer">The writer of the store.</param>
/// <param name="maxAttachments">The maximum number of attachments of one node.</param>
internal sealed class ResourceAllocatorService(StoreWriter writer, int maxAttachments) : ResourceAllocator.ResourceAllocatorBase
{
    // Each task of the node contains the request. A request with some addresses and aliases is much smaller.
    private const int MaxRequestBytes = 16 * 1024;

    public override Task<AttachNetworkResponse> AttachNetwork(AttachNetworkRequest request, ServerCallContext context)
    {
        Require(request.Config is { Target.Length: > 0 }, SwarmErrorCode.InvalidArgument, "network must be provided");
        Require(
            request.CalculateSize() <= MaxRequestBytes,
            SwarmErrorCode.InvalidArgument,
            $"the request has {request.CalculateSize()} bytes, but the maximum is {MaxRequestBytes}"
        );
        string nodeId = context.GetCaller().NodeId;
        return writer.SubmitAsync<AttachNetworkResponse>(
            "AttachNetwork",
            tx =>
            {
                string id = Attach(tx, request, nodeId);
                return _ => new AttachNetworkResponse { AttachmentId = id };
            },
            context.CancellationToken
        );
    }

    public override Task<DetachNetworkResponse> DetachNetwork(DetachNetworkRequest request, ServerCallContext context)
    {
        Require(request.AttachmentId.Length > 0, SwarmErrorCode.InvalidArgument, "attachment ID must be provided");
        string nodeId = context.GetCaller().NodeId;
        return writer.SubmitAsync<DetachNetworkResponse>(
            "DetachNetwork",
            tx =>
            {
                // A node must not delete its other tasks.
                ClusterTask? task = tx.Get<ClusterTask>(request.AttachmentId);
                Require(task?.Spec?.Attachment is not null, SwarmErrorCode.NotFound, $"attachment {request.AttachmentId} not found");
                Require(
                    task!.NodeId == nodeId,
                    SwarmErrorCode.PermissionDenied,
                    $"attachment {request.AttachmentId} doesn't belong to this node"
                );
                tx.Remove<ClusterTask>(task.Id);
                return static _ => new DetachNetworkResponse();
            },
            context.CancellationToken
        );
    }

    private static void Require(bool holds, SwarmErrorCode code, string message)
    {
        if (!holds)
        {
            throw new SwarmException(code, message);
        }
    }

    private string Attach(IStoreTransaction tx, AttachNetworkRequest request, string nodeId)
    {
        string target = request.Config.Target;
        Network? network = tx.Get<Network>(target) ?? tx.GetByName<Network>(target);
        Require(network is not null, SwarmErrorCode.NotFound, $"network {target} not found");
        Require(network!.Spec is { Attachable: true }, SwarmErrorCode.PermissionDenied, $"network {target} not manually attachable");
        RequireAddresses(request.Config.Addresses, network);
        Require(tx.Get<Node>(nodeId) is not null, SwarmErrorCode.NotFound, $"node {nodeId} not found");
        MakeRoom(tx, nodeId);
        RequireShare(tx, network, nodeId);
        var task = new ClusterTask
        {
            Id = tx.Ids.NewId(),
            NodeId = nodeId,
            Spec = new TaskSpec
            {
                Attachment = new NetworkAttachmentSpec { ContainerId = request.ContainerId },
                Networks = { request.Config.WithTarget(network.Id) },
            },
            Status = new ClusterTaskStatus
            {
                State = TaskState.New,
                Timestamp = tx.Now,
                Message = SwarmKitTexts.TaskCreated,
            },
            DesiredState = TaskState.Running,
        };
        tx.Create(task);
        return task.Id;
    }

    private static void RequireAddresses(IEnumerable<string> addresses, Network network)
    {
        IReadOnlyList<IPNetwork> subnets = network.GetSubnets();
        foreach (string text in addresses)
        {
            IPAddress? address = NetworkObjects.ParseAddress(text);
            Require(address is not null, SwarmErrorCode.InvalidArgument, $"'{text}' is not an IP address");
            Require(
                subnets.Count == 0 || subnets.Any(s => s.Contains(address!)),
                SwarmErrorCode.InvalidArgument,
                $"address {text} is not in a subnet of network {network.Spec?.Annotations?.Name}: {string.Join(", ", subnets)}"
            );
        }
    }

    // A node can attach a container only while as many addresses stay free for others. So no node can take all addresses.
    // In a cluster with one node, there are no others.
    private static void RequireShare(IStoreTransaction tx, Network network, string nodeId)
    {
        int bits = network
            .GetSubnets()
            .Select(static s => (s.BaseAddress.GetAddressBytes().Length * 8) - s.PrefixLength)
            .DefaultIfEmpty(32)
            .Min();
        if (bits > 20)
        {
            return;
        }

        ClusterTask[] attached = [.. tx.TasksByService("").Where(t => IsIn(t, network.Id))];
        int others = tx.ServicesByNetwork(network.Id).Sum(s => 1 + tx.TasksByService(s.Id).Count(static t => t.HoldsResources()));
        int free = (1 << bits) - attached.Length - others;
        int own = attached.Count(t => t.NodeId == nodeId);
        Require(
            own < free || !tx.All<Node>().Skip(1).Any(),
            SwarmErrorCode.ResourceExhausted,
            $"node {nodeId} has {own} containers in network {network.Spec?.Annotations?.Name}, and only {free} addresses are free for all nodes. "
                + "Remove containers, or create a network with a larger subnet"
        );
    }

    private static bool IsIn(ClusterTask task, string networkId) =>
        task.Spec?.Attachment is not null && task.HoldsResources() && task.Spec.Networks.Any(n => n.Target == networkId);

    // Engines detach their containers. After a failure, some ended attachments can remain. Remove them only if the node needs their place.
    private void MakeRoom(IStoreTransaction tx, string nodeId)
    {
        ClusterTask[] attachments = [.. tx.TasksByServiceAndNode("", nodeId).Where(static t => !TaskSettings.IsStandalone(t))];
        if (attachments.Length < maxAttachments)
        {
            return;
        }

        int free = maxAttachments - attachments.Length;
        foreach (ClusterTask ended in attachments.Where(static t => t.Spec?.Attachment is not null && !t.HoldsResources()))
        {
            tx.Remove<ClusterTask>(ended.Id);
            free++;
        }

        Require(
            free > 0,
            SwarmErrorCode.ResourceExhausted,
            $"node {nodeId} has {maxAttachments} containers in networks of the cluster, which is the maximum. Remove containers first"
        );
    }
}

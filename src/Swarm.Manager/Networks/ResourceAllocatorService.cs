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
/// The service that nodes call to attach standalone containers to cluster networks, as with <c>docker run --network NAME</c>. An attachment
/// is a task with no service, which is allocated an address and sent to the node. Thread-safe.
/// </summary>
/// <param name="writer">The store writer.</param>
/// <param name="maxAttachments">The maximum number of attachments per node.</param>
internal sealed class ResourceAllocatorService(StoreWriter writer, int maxAttachments) : ResourceAllocator.ResourceAllocatorBase
{
    // The request is stored in the attachment task, so cap its size. A typical one with a few addresses and aliases is far smaller.
    private const int MaxRequestBytes = 16 * 1024;

    public override Task<AttachNetworkResponse> AttachNetwork(AttachNetworkRequest request, ServerCallContext context)
    {
        Require(request.Config is { Target.Length: > 0 }, SwarmErrorCode.InvalidArgument, "network must be provided");
        Require(
            request.CalculateSize() <= MaxRequestBytes,
            SwarmErrorCode.InvalidArgument,
            $"the request is {request.CalculateSize()} bytes, which exceeds the limit of {MaxRequestBytes}"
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
                // Nodes may delete only attachment tasks.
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
        EvictStaleAttachments(tx, nodeId);
        RequireFairShare(tx, network, nodeId);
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

    // To keep one node from exhausting the network, it can attach only while it holds fewer addresses than remain free. Single-node
    // clusters are exempt.
    private static void RequireFairShare(IStoreTransaction tx, Network network, string nodeId)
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

    // Engines normally detach their containers, but a failure can leave stale attachments. Remove those only when the node hits its limit.
    private void EvictStaleAttachments(IStoreTransaction tx, string nodeId)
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
            $"node {nodeId} has reached the limit of {maxAttachments} containers attached to cluster networks. "
                + "Remove some containers first"
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Assigns each node a load balancer address on every network its tasks use, in SwarmKit's storage format. The load balancer routes traffic
/// from tasks to services and from published ports to tasks.
/// </summary>
internal sealed class NodeAddressPlanner(NetworkIndex networks, AddressPlanner addresses)
{
    private static readonly NetworkAttachment Empty = new();

    /// <summary>Plans the next allocation step for a node.</summary>
    /// <param name="id">The node ID.</param>
    /// <param name="publishesPorts">
    /// Whether any service publishes an ingress port. If so, every overlay-capable node needs the ingress network. A reserved
    /// worker joins it only for its own tasks.
    /// </param>
    /// <param name="head">The current state.</param>
    public AllocationStep Plan(string id, bool publishesPorts, IStoreReader head)
    {
        if (head.Get<Node>(id) is not { } node)
        {
            return default;
        }

        var owner = new NumberOwner(ObjectKind.Node, id);
        List<AllocatedNetwork> missing = [.. networks.GetNeeds(id).Select(networks.Find).OfType<AllocatedNetwork>()];
        if (!node.IsReservedWorker() && NeedsIngress(node, publishesPorts) && networks.Ingress is { } ingress && !missing.Contains(ingress))
        {
            missing.Add(ingress);
        }

        var attachments = new List<NetworkAttachment>();
        foreach (NetworkAttachment attachment in node.Attachments)
        {
            if (
                missing.Find(e => e.Id == attachment.Network?.Id) is { } entry
                && attachment.Addresses.Count > 0
                && attachment.Addresses.All(a => entry.IsOwner(a, owner))
            )
            {
                attachments.Add(attachment);
                missing.Remove(entry);
            }
        }

        bool isChanged = attachments.Count != node.Attachments.Count;
        Shortage? shortage = null;
        foreach (AllocatedNetwork entry in missing.Where(static e => e.IsAllocated && e.Subnets.Count > 0))
        {
            var chosen = new List<string>();
            if (addresses.Choose(entry, owner, [], 0, NetworkIndex.NodesKey(entry.Id), chosen) is { } problem)
            {
                shortage = problem with { Message = $"node {id} cannot connect its tasks to services: {problem.Message}" };
                continue;
            }

            attachments.Add(Empty.WithNetwork(entry.Network).WithAddresses(chosen));
            isChanged = true;
        }

        // Only nodes with attachments need the VXLAN port, so skip the write for the rest.
        uint port = head.GetByName<Cluster>(SwarmDefaults.ClusterName)?.VXLANUDPPort ?? 0;
        isChanged |= attachments.Count > 0 && OrDefault(port) != OrDefault(node.VXLANUDPPort);
        return new AllocationStep(
            node,
            isChanged ? tx => tx.Update(node.WithAttachments(attachments).WithVXLANUDPPort(port == 0 ? node.VXLANUDPPort : port)) : null,
            shortage
        );
    }

    private static uint OrDefault(uint port) => port == 0 ? ClusterNetworkRules.DefaultTunnelPort : port;

    // A node keeps its ingress address while it is not ready, so that published ports work as soon as it returns. Docker Engines get theirs
    // on joining, as in SwarmKit, because they set up ingress reliably only before gossip starts.
    private bool NeedsIngress(Node node, bool publishesPorts) =>
        (
            node.Status?.State == NodeStatus.Types.State.Ready
            && (DockerWorkers.IsDockerEngine(node) || (publishesPorts && CanConnectTasks(node)))
        ) || node.Attachments.Any(a => a.Network?.Id == networks.Ingress?.Id);

    // Addresses would be wasted on nodes without overlay support.
    private static bool CanConnectTasks(Node node) =>
        node.Description?.Engine is not { } engine || engine.HasNetworkDriver(NetworkObjects.Overlay);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Gives each node an address for its balancer in each network that its tasks use. The balancer connects tasks with services, and published
/// ports with tasks. Stores the addresses in the same form as SwarmKit.
/// </summary>
internal sealed class NodeAddressPlanner(NetworkIndex networks, AddressPlanner addresses)
{
    private static readonly NetworkAttachment Empty = new();

    /// <summary>Decides the next step for a node.</summary>
    /// <param name="id">The id of the node.</param>
    /// <param name="publishesPorts">
    /// Whether any service publishes a port on all nodes. Then all nodes that can connect tasks need the ingress network.
    /// </param>
    /// <param name="head">The state.</param>
    public AllocationStep Plan(string id, bool publishesPorts, IStoreReader head)
    {
        if (head.Get<Node>(id) is not { } node)
        {
            return default;
        }

        var owner = new NumberOwner(ObjectKind.Node, id);
        List<AllocatedNetwork> missing = [.. networks.GetNeeds(id).Select(networks.Find).OfType<AllocatedNetwork>()];
        if (NeedsIngress(node, publishesPorts) && networks.Ingress is { } ingress && !missing.Contains(ingress))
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
                shortage = problem with { Message = $"node {id} cannot connect its tasks with services: {problem.Message}" };
                continue;
            }

            attachments.Add(Empty.WithNetwork(entry.Network).WithAddresses(chosen));
            isChanged = true;
        }

        // Only nodes with networks need the port. So other nodes are not written.
        uint port = head.GetByName<Cluster>(SwarmDefaults.ClusterName)?.VXLANUDPPort ?? 0;
        isChanged |= attachments.Count > 0 && OrDefault(port) != OrDefault(node.VXLANUDPPort);
        return new AllocationStep(
            node,
            isChanged ? tx => tx.Update(node.WithAttachments(attachments).WithVXLANUDPPort(port == 0 ? node.VXLANUDPPort : port)) : null,
            shortage
        );
    }

    private static uint OrDefault(uint port) => port == 0 ? DataPath.DefaultPort : port;

    // A node keeps its address while it is not ready. So its published ports work immediately when it returns. Docker Engines prepare this
    // network reliably only before they start their gossip. So they get the address when they join, as in SwarmKit.
    private bool NeedsIngress(Node node, bool publishesPorts) =>
        (
            node.Status?.State == NodeStatus.Types.State.Ready
            && (DockerWorkers.IsDockerEngine(node) || (publishesPorts && CanConnectTasks(node)))
        ) || node.Attachments.Any(a => a.Network?.Id == networks.Ingress?.Id);

    // The other nodes would only use up addresses.
    private static bool CanConnectTasks(Node node) =>
        node.Description?.Engine is not { } engine || engine.HasNetworkDriver(NetworkObjects.Overlay);
}

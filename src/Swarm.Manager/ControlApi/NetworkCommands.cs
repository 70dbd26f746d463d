// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Creates and removes networks. Each method runs in a single transaction and enforces the rules that involve other objects.
/// </summary>
internal static class NetworkCommands
{
    /// <summary>Creates a network from a validated spec. The allocator assigns its addresses later.</summary>
    /// <returns>The new network's ID.</returns>
    public static string Create(IStoreTransaction tx, NetworkSpec spec, string? id = null)
    {
        RequestedObjects.RequireFreeName<Network>(tx, spec.Annotations.Name);
        if (spec.Ingress && NetworkUsers.FindIngress(tx) is { } ingress)
        {
            throw ControlRules.NetworkIngressPresent.Rejection(ingress.Id);
        }

        var network = new Network { Id = id ?? tx.Ids.NewId(), Spec = spec };
        if (!network.IsNodeLocal())
        {
            RequireFreeSubnets(tx, spec);
            RequireFreePools(tx, spec);
        }

        tx.Create(network);
        return network.Id;
    }

    /// <summary>Removes a network, provided that it is not in use.</summary>
    public static void Remove(IStoreTransaction tx, Network network)
    {
        Annotations? annotations = network.Spec?.Annotations;
        ControlRules.NetworkPredefined.Require(!IsPredefined(network), network.Id, annotations?.Name);
        string name = annotations is { Name.Length: > 0 } ? annotations.Name : network.Id;
        switch (NetworkUsers.FindUser(tx, network.Id))
        {
            case Service service when network.IsIngress():
                throw ControlRules.NetworkIngressInUse.Rejection(service.Id, service.Spec?.Annotations?.Name);
            case Service service:
                throw ControlRules.NetworkInUse.Rejection(name, "service", service.Id, service.Spec?.Annotations?.Name, network.Id);
            case ClusterTask task:
                throw ControlRules.NetworkInUse.Rejection(name, "task", task.Id, Describe(task, tx), network.Id);
        }

        tx.Remove<Network>(network.Id);
    }

    private static void RequireFreeSubnets(IStoreReader state, NetworkSpec spec)
    {
        IPNetwork[] subnets = [.. Parse((spec.Ipam?.Configs ?? []).Select(static c => c.Subnet))];
        if (subnets.Length == 0)
        {
            return;
        }

        foreach (string pool in state.All<Cluster>().SelectMany(static c => c.DefaultAddressPool))
        {
            foreach (IPNetwork range in Parse([pool]))
            {
                int large = Array.FindIndex(subnets, s => IpRanges.Contains(s, range));
                if (large >= 0)
                {
                    throw ControlRules.NetworkPool.Rejection(subnets[large], pool);
                }
            }
        }

        foreach (Node node in state.All<Node>())
        {
            RequireOutside(subnets, ReportedAddress.GetDataPath(node), node);
            RequireOutside(subnets, node.Status?.Addr ?? "", node);
        }

        foreach (Network other in state.All<Network>().Where(static n => !n.IsNodeLocal()))
        {
            // The allocator may not have processed the other network yet.
            IEnumerable<string> requested = (other.Spec?.Ipam?.Configs ?? []).Select(static c => c.Subnet);
            foreach (IPNetwork taken in other.GetSubnets().Concat(Parse(requested)))
            {
                int overlap = Array.FindIndex(subnets, s => IpRanges.Overlap(s, taken));
                if (overlap >= 0)
                {
                    throw ControlRules.NetworkOverlap.Rejection(subnets[overlap], taken, other.Spec?.Annotations?.Name);
                }
            }
        }
    }

    // Reject the network if the pools are exhausted, since no task could use it.
    private static void RequireFreePools(IStoreReader state, NetworkSpec spec)
    {
        if (AddressPools.FindMissingSubnet(state, spec) is { } length)
        {
            IEnumerable<string> pools = state.All<Cluster>().SelectMany(static c => c.DefaultAddressPool);
            throw ControlRules.NetworkPoolsFull.Rejection(string.Join(", ", pools.DefaultIfEmpty(ClusterNetworkRules.DefaultPool)), length);
        }
    }

    // A subnet containing a node's address would capture the traffic that tasks send to that node.
    private static void RequireOutside(IPNetwork[] subnets, string address, Node node)
    {
        if (IPAddress.TryParse(address, out IPAddress? parsed) && Array.FindIndex(subnets, s => s.Contains(parsed)) is >= 0 and var index)
        {
            throw ControlRules.NetworkNodes.Rejection(subnets[index], parsed, NameOf(node));
        }
    }

    private static bool IsPredefined(Network network) =>
        network.Spec?.Annotations is { } annotations
        && annotations.Labels.TryGetValue(NetworkObjects.PredefinedLabel, out string? value)
        && value == "true";

    private static IEnumerable<IPNetwork> Parse(IEnumerable<string> subnets)
    {
        foreach (string text in subnets)
        {
            if (IPNetwork.TryParse(text, out IPNetwork subnet) && !ClusterNetworkRules.IsSizeOnly(subnet))
            {
                yield return subnet;
            }
        }
    }

    private static string Describe(ClusterTask task, IStoreReader state)
    {
        if (task.Spec?.Attachment is null)
        {
            return ObjectNaming.GetName(task);
        }

        string nodeName = state.Get<Node>(task.NodeId) is { } node ? NameOf(node) : task.NodeId;
        return $"{task.DescribeAttachedContainer()} on node {nodeName}";
    }

    private static string NameOf(Node node)
    {
        if (node.Spec?.Annotations is { Name.Length: > 0 } own)
        {
            return own.Name;
        }

        if (node.Description is { Hostname.Length: > 0 } machine)
        {
            return machine.Hostname;
        }

        return node.Id;
    }
}

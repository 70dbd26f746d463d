// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager.Tests.Orchestration.Support;

/// <summary>Checks, from the stored objects alone, that no address, port, range or VXLAN ID has two owners.</summary>
internal sealed class AllocationRules
{
    private readonly Dictionary<string, string> _owners = new(StringComparer.Ordinal);
    private readonly string _where;

    private AllocationRules(string where) => _where = where;

    /// <summary>Checks a state.</summary>
    /// <param name="where">Identifies the state in messages.</param>
    public static void Check(IStoreReader state, string where)
    {
        var rules = new AllocationRules(where);
        rules.CheckNetworks([.. state.All<Network>()]);
        foreach (Service service in state.All<Service>())
        {
            rules.CheckService(service);
        }

        foreach (Node node in state.All<Node>())
        {
            rules.CheckAttachments(node.Attachments, "node " + node.Id);
        }

        foreach (ClusterTask task in state.All<ClusterTask>().Where(static t => t.HoldsResources()))
        {
            rules.CheckAttachments(task.Networks, "task " + task.Id);
            if (task.ObservedState() >= TaskState.Pending)
            {
                rules.CheckIsComplete(task);
            }
        }
    }

    private void CheckNetworks(Network[] networks)
    {
        var ranges = new List<(IPNetwork Range, string Owner)>();
        foreach (Network network in networks.Where(static n => !n.IsNodeLocal()))
        {
            string? ids = null;
            network.DriverState?.Options.TryGetValue(NetworkObjects.VxlanIdsOption, out ids);
            foreach (string id in (ids ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries))
            {
                Own($"VXLAN number {id}", network.Id);
            }

            foreach (IPAMConfig config in network.Ipam?.Configs ?? [])
            {
                IPNetwork range = IPNetwork.Parse(config.Subnet);
                foreach ((IPNetwork other, string owner) in ranges)
                {
                    Assert.False(
                        range.Contains(other.BaseAddress) || other.Contains(range.BaseAddress),
                        $"{_where}: {range} of {network.Id} overlaps with {other} of {owner}"
                    );
                }

                ranges.Add((range, network.Id));
                Own($"{network.Id} {config.Gateway}", "gateway");
            }
        }
    }

    private void CheckService(Service service)
    {
        foreach (Endpoint.Types.VirtualIP ip in service.Endpoint?.VirtualIps ?? [])
        {
            if (ip.Addr.Length > 0)
            {
                Own($"{ip.NetworkId} {ip.Addr.Split('/')[0]}", "service " + service.Id);
            }
        }

        foreach (PortConfig port in (service.Endpoint?.Ports ?? []).Where(static p => p.PublishMode == PublishMode.Ingress))
        {
            Assert.InRange(port.PublishedPort, 1u, 65_535u);
            Own($"port {port.PublishedPort}/{port.Protocol}", service.Id);
        }
    }

    private void CheckAttachments(IEnumerable<NetworkAttachment> attachments, string owner)
    {
        foreach (NetworkAttachment attachment in attachments)
        {
            foreach (string address in attachment.Addresses)
            {
                Own($"{attachment.Network.Id} {address.Split('/')[0]}", owner);
                IPAddress parsed = NetworkObjects.ParseAddress(address)!;
                Assert.True(
                    attachment.Network.GetSubnets().Any(s => s.Contains(parsed)),
                    $"{_where}: {address} of {owner} is not in {attachment.Network.Id}"
                );
            }
        }
    }

    private void CheckIsComplete(ClusterTask task)
    {
        string[] missing = [.. task.Spec.Networks.Select(static n => n.Target).Except(task.Networks.Select(static a => a.Network.Id))];
        Assert.True(missing.Length == 0, $"{_where}: task {task.Id} has no networks {string.Join(", ", missing)}");
        Assert.All(task.Networks, static a => Assert.Equal(a.Network.IsNodeLocal(), a.Addresses.Count == 0));
    }

    private void Own(string number, string owner) =>
        Assert.True(_owners.TryAdd(number, owner), $"{_where}: {number} belongs to {_owners[number]} and {owner}");
}

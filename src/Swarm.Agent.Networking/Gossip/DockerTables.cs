// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Swarm.Agent.Networking.Wire;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Networking;

/// <summary>Translates between the messages of managers and the tables of Docker Engines. Thread-safe.</summary>
internal static class DockerTables
{
    /// <summary>The first part of the ids of Docker Engines. The address of the host follows.</summary>
    public const string HostIdPrefix = "docker-engine-";

    /// <summary>Creates the entries for the tasks and balancers of this node.</summary>
    /// <param name="member">The name of this node in the gossip protocol. The keys depend on it, so that no other member has them.</param>
    public static IReadOnlyList<GossipEntry> ToEntries(string member, LocalContent content)
    {
        var services = content.Services.ToDictionary(static s => s.Id, StringComparer.Ordinal);
        var entries = new List<GossipEntry>();
        foreach (NodeNetwork network in content.Networks)
        {
            string networkId = network.Network.Id;
            foreach (string balancer in network.BalancerAddresses)
            {
                AddPeer(entries, networkId, CreateKey(member, networkId, balancer), balancer, content.Address);
            }

            foreach (NetworkTask task in content.Tasks)
            {
                if (task.Networks.FirstOrDefault(n => n.NetworkId == networkId) is not { Addresses.Count: > 0 } attachment)
                {
                    continue;
                }

                string key = CreateKey(member, networkId, task.Id);
                string address = attachment.Addresses.FirstOrDefault(static a => !a.Contains(':')) ?? attachment.Addresses[0];
                AddPeer(entries, networkId, key, address, content.Address);

                // Docker Engines send connections to a task as soon as they know its names. Without its service, they would use it like a
                // container of a user.
                NetworkService? service = services.GetValueOrDefault(task.ServiceId);
                if (
                    task.State is not (NetworkTask.Types.State.Starting or NetworkTask.Types.State.Unreachable)
                    && (service is not null || task.ServiceId.Length == 0)
                    && NetworkObjects.ParseAddress(address) is { } ip
                )
                {
                    ServiceEndpointRecord record = CreateRecord(network, task, attachment, ip, service);
                    entries.Add(
                        new GossipEntry(networkId, ServiceEndpointRecord.Table, key, record.ToValue()) { IsUpdate = record.IsDisabled }
                    );
                }
            }
        }

        return entries;
    }

    /// <summary>Creates the hosts and tasks for the containers of Docker Engines.</summary>
    /// <param name="entries">The entries of other members.</param>
    /// <param name="content">The content that managers sent. Nodes and tasks in it are left out.</param>
    public static IReadOnlyList<NetworkChange> ToItems(IEnumerable<GossipEntry> entries, LocalContent content)
    {
        HashSet<IPAddress> known =
        [
            content.Address,
            .. content.Hosts.Select(static h => NetworkObjects.ParseAddress(h.Address)).OfType<IPAddress>(),
        ];
        var peers = new SortedDictionary<string, (string Network, OverlayPeerRecord Peer)>(StringComparer.Ordinal);
        var endpoints = new SortedDictionary<string, ServiceEndpointRecord>(StringComparer.Ordinal);
        foreach (GossipEntry entry in entries)
        {
            if (entry.Table == OverlayPeerRecord.Table && OverlayPeerRecord.TryParse(entry.Value) is { } peer && !known.Contains(peer.Host))
            {
                peers[entry.Key] = (entry.NetworkId, peer);
            }
            else if (entry.Table == ServiceEndpointRecord.Table && ServiceEndpointRecord.TryParse(entry.Value) is { } endpoint)
            {
                endpoints[entry.Key] = endpoint;
            }
        }

        var hosts = new SortedDictionary<string, NetworkHost>(StringComparer.Ordinal);
        var tasks = new List<NetworkChange>();
        foreach ((string key, (string network, OverlayPeerRecord peer)) in peers)
        {
            string hostId = HostIdPrefix + peer.Host;
            if (!hosts.TryGetValue(hostId, out NetworkHost? host))
            {
                host = new NetworkHost { Id = hostId, Address = peer.Host.ToString() };
                hosts.Add(hostId, host);
            }

            var addresses = new NetworkAddresses
            {
                NetworkId = network,
                Addresses = { string.Create(CultureInfo.InvariantCulture, $"{peer.Address}/{peer.PrefixLength}") },
            };
            if (endpoints.TryGetValue(key, out ServiceEndpointRecord? endpoint))
            {
                addresses.Aliases.AddRange(endpoint.Aliases);
                tasks.Add(new NetworkChange { Task = CreateTask(key, hostId, endpoint, addresses) });
            }
            else
            {
                // The balancer of the engine, or a container whose names have not arrived yet.
                host.Balancers.Add(addresses);
            }
        }

        return [.. hosts.Values.Select(static h => new NetworkChange { Host = h }), .. tasks];
    }

    public static string GetId(NetworkChange item) => item.Host?.Id ?? item.Task.Id;

    /// <summary>Gets whether an item was created by <see cref="ToItems"/>, and not by a manager.</summary>
    public static bool IsEngine(NetworkChange item) =>
        (item.Host?.Id ?? item.Task?.NodeId)?.StartsWith(HostIdPrefix, StringComparison.Ordinal) == true;

    private static NetworkTask CreateTask(string id, string hostId, ServiceEndpointRecord endpoint, NetworkAddresses addresses) =>
        new()
        {
            Id = id,
            Name = endpoint.Name,
            ServiceId = endpoint.ServiceId,
            NodeId = hostId,
            State = endpoint.IsDisabled ? NetworkTask.Types.State.Draining : NetworkTask.Types.State.Ready,
            Networks = { addresses },
        };

    private static ServiceEndpointRecord CreateRecord(
        NodeNetwork network,
        NetworkTask task,
        NetworkAddresses attachment,
        IPAddress address,
        NetworkService? service
    )
    {
        NetworkAddresses? virtualAddresses = service?.VirtualAddresses.FirstOrDefault(v => v.NetworkId == network.Network.Id);
        string[] aliases = [.. attachment.Aliases, .. task.Hostname.Length > 0 ? [task.Hostname] : Array.Empty<string>()];
        return new ServiceEndpointRecord(task.Name, address)
        {
            ServiceId = service?.Id ?? "",
            ServiceName = service?.Name ?? "",
            VirtualAddress = virtualAddresses
                ?.Addresses.Select(NetworkObjects.ParseAddress)
                .FirstOrDefault(a => a?.AddressFamily == address.AddressFamily),

            // As Docker Engines do, only the network for published ports has the ports. The engines identify the balancer of a service by
            // all its ports, so the list must be the same as for their own tasks.
            Ports = service is not null && network.Network.IsIngress() ? [.. service.Ports.Select(ToPort)] : [],
            ServiceAliases = virtualAddresses is null ? [] : [.. virtualAddresses.Aliases],
            Aliases = [.. aliases.Distinct(StringComparer.Ordinal).Where(a => a != task.Name)],
            IsDisabled = task.State != NetworkTask.Types.State.Ready,
        };
    }

    // Docker Engines use the same numbers for protocols as the managers.
    private static PortValue ToPort(PublishedServicePort port) =>
        new()
        {
            Name = port.Port.Name,
            Protocol = (int)port.Port.Protocol,
            TargetPort = (ushort)port.Port.TargetPort,
            PublishedPort = (ushort)port.Port.PublishedPort,
        };

    private static void AddPeer(List<GossipEntry> entries, string networkId, string key, string address, IPAddress host)
    {
        if (IPNetworkAddress.TryParse(address, out IPAddress? ip, out int prefixLength))
        {
            entries.Add(
                new GossipEntry(
                    networkId,
                    OverlayPeerRecord.Table,
                    key,
                    new OverlayPeerRecord(ip, prefixLength, OverlayPeerRecord.CreateMac(ip), host).ToValue()
                )
            );
        }
    }

    // Docker Engines use 64 hexadecimal digits.
    private static string CreateKey(string member, string networkId, string id) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes($"{member}/{networkId}/{id}")));
}

/// <summary>Parses addresses with a prefix length, for example <c>10.0.1.4/24</c>.</summary>
internal static class IPNetworkAddress
{
    public static bool TryParse(string text, [NotNullWhen(true)] out IPAddress? address, out int prefixLength)
    {
        address = null;
        prefixLength = 0;
        string[] parts = text.Split('/');
        return parts.Length == 2
            && IPAddress.TryParse(parts[0], out address)
            && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out prefixLength);
    }
}

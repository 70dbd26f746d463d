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

/// <summary>Translates between manager messages and Docker's gossip tables. Thread-safe.</summary>
internal static class DockerTables
{
    /// <summary>The prefix of a Docker Engine's host ID, followed by its IP address.</summary>
    public const string HostIdPrefix = "docker-engine-";

    /// <summary>Creates the table entries for this node's tasks and load balancers.</summary>
    /// <param name="member">This node's gossip name, which is hashed into the keys to make them unique.</param>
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

                // Docker routes traffic to a task as soon as it has this record, so wait until the task is up. Also wait for its service,
                // or Docker would treat it as a user-started container.
                NetworkService? service = services.GetValueOrDefault(task.ServiceId);
                if (
                    task.State is not (NetworkTask.Types.State.Starting or NetworkTask.Types.State.Unreachable)
                    && (service is not null || task.ServiceId.Length == 0)
                    && NetworkObjects.ParseAddress(address) is { } ip
                )
                {
                    ServiceEndpointRecord record = CreateRecord(network, task, attachment, ip, service);

                    // Docker takes any change to a record to mean that the endpoint is stopping, so a renamed container needs a new key.
                    if (task is { ServiceId: "", IsStandalone: false, Name.Length: > 0 })
                    {
                        key = CreateKey(member, networkId, $"{task.Id}/{task.Name}/{string.Join('/', record.Aliases)}");
                    }

                    entries.Add(
                        new GossipEntry(networkId, ServiceEndpointRecord.Table, key, record.ToValue()) { IsUpdate = record.IsDisabled }
                    );
                }
            }
        }

        return entries;
    }

    /// <summary>Converts Docker's table entries to hosts and tasks.</summary>
    /// <param name="entries">The entries received from other members.</param>
    /// <param name="content">The state received from the managers. Nodes and tasks that it already covers are skipped.</param>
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
                // Either the engine's load balancer or a container whose endpoint record has not arrived yet.
                host.Balancers.Add(addresses);
            }
        }

        return [.. hosts.Values.Select(static h => new NetworkChange { Host = h }), .. tasks];
    }

    public static string GetId(NetworkChange item) => item.Host?.Id ?? item.Task.Id;

    /// <summary>Determines whether an item came from <see cref="ToItems"/> rather than from a manager.</summary>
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

            // Like Docker, list ports only on the ingress network. Docker identifies a service's load balancer by its full port list, so
            // the list must match Docker's exactly.
            Ports = service is not null && network.Network.IsIngress() ? [.. service.Ports.Select(ToPort)] : [],
            ServiceAliases = virtualAddresses is null ? [] : [.. virtualAddresses.Aliases],
            Aliases = [.. aliases.Distinct(StringComparer.Ordinal).Where(a => a != task.Name)],
            IsDisabled = task.State != NetworkTask.Types.State.Ready,
        };
    }

    // Docker and the managers use the same protocol enum values.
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

    // Match Docker's key format of 64 hex digits.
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

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Networking.Agent.Mapping;

/// <summary>
/// Ensures that the networks of a node do not use the same numbers and ports. Does no I/O. Use each instance for one desired state.
/// </summary>
/// <param name="settings">The settings of the node.</param>
/// <param name="problems">Receives the parts that are omitted, with the reason.</param>
internal sealed class NetworkRules(NodeSettings settings, ICollection<string> problems)
{
    private readonly HashSet<uint> _numbers = [];
    private readonly HashSet<uint> _links = [];
    private readonly HashSet<(IpvsProtocol, uint)> _ports = [];

    /// <summary>Selects the name of a network on this node.</summary>
    /// <returns>The name. Null if the node cannot have the network.</returns>
    public string? GetName(NetworkInput input)
    {
        uint number = input.Network.GetVxlanId();
        string? problem = number == 0 ? "the managers have not assigned a VXLAN number to it"
            : input.Network.GetOption(NetworkObjects.EncryptedOption) is not null && settings.Keys.Count == 0
                ? "it is encrypted, but the managers have not sent keys for it"
            : !_numbers.Add(number) ? $"another network also has the VXLAN number {number}"
            : null;
        if (problem is not null)
        {
            problems.Add($"this node cannot connect tasks to the network {input.Name}: {problem}.");
            return null;
        }

        // The name is also the name of a namespace, and the end of DNS names.
        bool isValid = NetworkInput.IsDnsName(input.Name) && input.Name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '_' or '.' or '-');
        return isValid ? input.Name : input.Id;
    }

    /// <summary>Adds the published ports to a network, and checks its link to the machine.</summary>
    public OverlayNetwork Connect(NetworkInput input, OverlayNetwork network)
    {
        List<PublishedPort> ports = GetPorts(input, network);
        if (ports.Count == 0 && !network.HasUplink)
        {
            return network;
        }

        // Each network with such a link uses four addresses of the range.
        if (!_links.Add(network.Id % (1u << (30 - settings.Uplinks.PrefixLength))))
        {
            problems.Add(
                $"tasks in the network {input.Name} cannot reach the outside, and its ports are not published: the range {settings.Uplinks} for "
                + "links is too small. Use a larger range in NodeNetworksOptions.Uplinks.");
            return network with
            {
                HasUplink = false,
                Endpoints = [.. network.Endpoints.Select(static e => e.IsDefaultRoute ? e with { IsDefaultRoute = false } : e)],
            };
        }

        return network with { Ports = ports };
    }

    private List<PublishedPort> GetPorts(NetworkInput input, OverlayNetwork network)
    {
        var ports = new List<PublishedPort>();
        if (input.IsIngress)
        {
            // The services of the network are in the same order as those of the input.
            for (int i = 0; i < input.Services.Count; i++)
            {
                foreach (PublishedServicePort port in input.Services[i].Service.Ports)
                {
                    Add(ports, port.Port, network.Services[i].Name, port.IsLocal, port.HostAddress);
                }
            }
        }

        foreach (LocalTask task in input.TasksWithPorts)
        {
            // Without access to the outside, the task can only reply to this node.
            bool canReply = network.Endpoints.Any(e => e.Name == task.Id && e.IsDefaultRoute);
            foreach (PortConfig port in task.Ports)
            {
                Add(ports, port, task.Id, canReply, "");
            }
        }

        return ports;
    }

    private void Add(List<PublishedPort> ports, PortConfig? port, string service, bool isLocal, string hostAddress)
    {
        if (port is null || port.PublishedPort is 0 or > ushort.MaxValue || port.TargetPort is 0 or > ushort.MaxValue)
        {
            return;
        }

        IpvsProtocol protocol = port.Protocol switch
        {
            PortConfig.Types.Protocol.Udp => IpvsProtocol.Udp,
            PortConfig.Types.Protocol.Sctp => IpvsProtocol.Sctp,
            _ => IpvsProtocol.Tcp,
        };
        IPAddress? address = null;
        string text = $"{port.PublishedPort}/{protocol.ToString().ToLowerInvariant()}";
        if (hostAddress.Length > 0 && !IPAddress.TryParse(hostAddress, out address))
        {
            problems.Add($"port {text} is not published: '{hostAddress}' is not an IP address. Correct the port of the service {service}.");
        }
        else if (!_ports.Add((protocol, port.PublishedPort)))
        {
            problems.Add($"port {text} is not published for {service}: another service or task of this node already uses it. Publish another port.");
        }
        else
        {
            ports.Add(new PublishedPort(protocol, (ushort)port.PublishedPort, service, (ushort)port.TargetPort)
            {
                IsLocal = isLocal,
                HostAddress = address is null || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any) ? null : address,
            });
        }
    }
}

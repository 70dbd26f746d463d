// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Networking.Ipvs;
using Swarm.Networking.Overlays;

namespace Swarm.Agent.Networking;

/// <summary>
/// Computes this node's published ports, mapping each to one service or task. Performs no I/O. Use a new instance for each desired state.
/// </summary>
/// <param name="problems">Collects an explanation for each port that is skipped.</param>
internal sealed class PublishedPortMapping(ICollection<string> problems)
{
    private readonly HashSet<(IpvsProtocol, uint)> _ports = [];

    public List<PublishedPort> GetPorts(NetworkMapping input, OverlayNetwork network)
    {
        var ports = new List<PublishedPort>();
        if (input.IsIngress)
        {
            // network.Services is in the same order as input.Services.
            for (int i = 0; i < input.Services.Count; i++)
            {
                foreach (PublishedServicePort port in input.Services[i].Service.Ports)
                {
                    Add(ports, port.Port, network.Services[i].Name, port.IsLocal, port.HostAddress, port.IsTranslated);
                }
            }
        }

        foreach (LocalTask task in input.TasksWithPorts)
        {
            // Without a default route, the task can reply only to this node.
            bool canReply = network.Endpoints.Any(e => e.Name == task.Id && e.IsDefaultRoute);
            foreach (PortConfig port in task.Ports)
            {
                Add(ports, port, task.Id, canReply, "");
            }
        }

        return ports;
    }

    private void Add(
        List<PublishedPort> ports,
        PortConfig? port,
        string service,
        bool isLocal,
        string hostAddress,
        bool isTranslated = false
    )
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
            problems.Add($"port {text} is not published: '{hostAddress}' is not an IP address. Correct the port on service {service}.");
        }
        else if (!_ports.Add((protocol, port.PublishedPort)))
        {
            problems.Add(
                $"port {text} is not published for {service}: it is in use by another service or task on this node. Publish a "
                    + "different port."
            );
        }
        else
        {
            ports.Add(
                new PublishedPort(protocol, (ushort)port.PublishedPort, service, (ushort)port.TargetPort)
                {
                    IsLocal = isLocal,
                    IsTranslated = isTranslated,
                    HostAddress = address is null || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any) ? null : address,
                }
            );
        }
    }
}

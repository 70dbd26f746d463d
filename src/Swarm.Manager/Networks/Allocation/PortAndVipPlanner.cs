// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;
using VirtualIP = Swarm.Api.Objects.Endpoint.Types.VirtualIP;

namespace Swarm.Manager;

/// <summary>Assigns published ports and virtual IPs to services, in SwarmKit's storage format.</summary>
internal sealed class PortAndVipPlanner(UsedPorts ports, AddressPlanner addresses, ChosenNumbers choices)
{
    public static bool HasNetworks(ServiceSpec? service) => NetworkUsers.GetNetworks(service?.Task, service).Count > 0;

    /// <summary>Plans the next allocation step for a service.</summary>
    public AllocationStep Plan(string id, IStoreReader head)
    {
        if (head.Get<Service>(id) is not { } service)
        {
            return default;
        }

        var published = new PortConfig[service.Spec?.Endpoint?.Ports.Count ?? 0];
        var virtualIps = new List<VirtualIP>();
        Shortage? shortage = PlanPorts(service, published) ?? PlanAddresses(service, head, virtualIps);
        if (shortage is not null)
        {
            return new AllocationStep(service, Shortage: shortage);
        }

        Endpoint? current = service.Endpoint;
        if (current is null ? published.Length + virtualIps.Count == 0 : IsUpToDate(current, service.Spec?.Endpoint, published, virtualIps))
        {
            return new AllocationStep(service);
        }

        var endpoint = new Endpoint
        {
            Spec = service.Spec?.Endpoint,
            Ports = { published },
            VirtualIps = { virtualIps },
        };
        return new AllocationStep(service, tx => tx.Update(service.WithEndpoint(endpoint)));
    }

    // SwarmKit may store ports in a different order from the spec.
    private static bool IsUpToDate(Endpoint current, EndpointSpec? spec, PortConfig[] published, List<VirtualIP> virtualIps) =>
        Equals(current.Spec, spec)
        && current.Ports.Count == published.Length
        && Array.TrueForAll(published, current.Ports.Contains)
        && current.VirtualIps.SequenceEqual(virtualIps);

    private static bool IsSamePort(PortConfig a, PortConfig b) =>
        a.Name == b.Name && a.Protocol == b.Protocol && a.TargetPort == b.TargetPort && a.PublishMode == b.PublishMode;

    private Shortage? PlanPorts(Service service, PortConfig[] planned)
    {
        var owner = new NumberOwner(ObjectKind.Service, service.Id);
        var current = new List<PortConfig>(service.Endpoint?.Ports ?? []);
        var requested = new HashSet<(PortConfig.Types.Protocol Protocol, uint Port)>();

        // Reserve explicit ports first so that automatic assignment cannot take them.
        for (int i = 0; i < planned.Length; i++)
        {
            PortConfig port = service.Spec!.Endpoint.Ports[i];
            if (port.PublishMode != PublishMode.Ingress || port.PublishedPort != 0)
            {
                if (!current.Remove(port) && FindConflict(port, owner) is { } conflict)
                {
                    return conflict;
                }

                planned[i] = port;
                requested.Add((port.Protocol, port.PublishedPort));
                if (port.PublishedPort is > 0 and <= ushort.MaxValue)
                {
                    choices.Add(ports.Get(port.Protocol), port.PublishedPort);
                }
            }
        }

        for (int i = 0; i < planned.Length; i++)
        {
            if (planned[i] is null)
            {
                PortConfig port = service.Spec!.Endpoint.Ports[i];
                NumberPool pool = ports.Get(port.Protocol);
                PortConfig? kept = current.Find(p =>
                    IsSamePort(p, port)
                    && p.PublishedPort != 0
                    && pool.IsOwner(p.PublishedPort, owner)
                    && !requested.Contains((p.Protocol, p.PublishedPort))
                );
                if (kept is not null)
                {
                    current.Remove(kept);
                }
                else if (choices.Next(pool) is { } next)
                {
                    kept = port.WithPublishedPort((uint)next);
                }
                else
                {
                    string protocol = UsedPorts.AnyKey(port.Protocol);
                    return new Shortage(
                        protocol,
                        $"all {protocol} ports from {UsedPorts.FirstAutomatic} to {UsedPorts.LastAutomatic} are in use. "
                            + "Publish another port, or unpublish ports from other services"
                    );
                }

                planned[i] = kept;
            }
        }

        return null;
    }

    private Shortage? FindConflict(PortConfig port, NumberOwner owner) =>
        port.PublishMode == PublishMode.Ingress
        && port.PublishedPort <= ushort.MaxValue
        && ports.Get(port.Protocol).FindOwner(port.PublishedPort) is { } other
        && other != owner
            ? new Shortage(UsedPorts.PortKey(port), $"port {UsedPorts.PortKey(port)} is already published by {other}. Publish another port")
            : null;

    private Shortage? PlanAddresses(Service service, IStoreReader head, List<VirtualIP> planned)
    {
        // With DNS round-robin, the service name resolves directly to task addresses.
        if (service.Spec?.Endpoint?.Mode == EndpointSpec.Types.ResolutionMode.Dnsrr)
        {
            return null;
        }

        var required = new List<(AllocatedNetwork Entry, NetworkAttachmentConfig? Config)>();
        bool needsIngress = NetworkUsers.NeedsIngress(service.Spec?.Endpoint);
        if (addresses.FindNetworks(head, needsIngress, NetworkUsers.GetNetworks(service.Spec?.Task, service.Spec), required) is { } missing)
        {
            return missing;
        }

        var owner = new NumberOwner(ObjectKind.Service, service.Id);
        foreach (IGrouping<string, VirtualIP> current in (service.Endpoint?.VirtualIps ?? []).GroupBy(static ip => ip.NetworkId))
        {
            // A node-local network has no virtual IP, but SwarmKit still stores an entry for it.
            AllocatedNetwork? entry = required.Find(r => r.Entry.Id == current.Key).Entry;
            if (entry is not null && current.All(ip => entry.Subnets.Count == 0 ? ip.Addr.Length == 0 : entry.IsOwner(ip.Addr, owner)))
            {
                planned.AddRange(current);
            }
        }

        foreach ((AllocatedNetwork entry, _) in required)
        {
            if (planned.Exists(ip => ip.NetworkId == entry.Id))
            {
                continue;
            }

            var chosen = new List<string>();
            int reserve = entry.GetReserve(head.Count<Node>(), 0);
            if (addresses.Choose(entry, owner, [], reserve, NetworkIndex.ServicesKey(entry.Id), chosen) is { } shortage)
            {
                return shortage;
            }

            planned.AddRange((chosen.Count == 0 ? [""] : chosen).Select(a => new VirtualIP { NetworkId = entry.Id, Addr = a }));
        }

        return null;
    }
}

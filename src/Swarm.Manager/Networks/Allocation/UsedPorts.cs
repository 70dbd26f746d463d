// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager;

/// <summary>The published ports of all services. Not thread-safe.</summary>
/// <remarks>
/// A port that is published on all nodes has one owner. Several services can publish the same port in host mode, because the scheduler
/// places their tasks on different nodes. So these ports have no owner, but no service gets them automatically.
/// </remarks>
/// <param name="waiting">Gets a signal when a port becomes free.</param>
internal sealed class UsedPorts(WaitingList waiting)
{
    /// <summary>The first port that a service can get automatically.</summary>
    public const uint FirstAutomatic = 30_000;

    /// <summary>The last port that a service can get automatically.</summary>
    public const uint LastAutomatic = 32_767;

    private readonly SortedDictionary<Protocol, NumberPool> _pools = [];

    // The protocols with a warning that still applies.
    private readonly HashSet<Protocol> _nearlyFull = [];

    /// <summary>The creation time of the service that is read at the start of a term. Null after the start.</summary>
    public DateTimeOffset? CreatedAt { get; set; }

    /// <summary>The key of services that wait for any port of a protocol.</summary>
    public static string AnyKey(Protocol protocol) => protocol.ToString().ToLowerInvariant();

    /// <summary>Names a published port in messages, for example <c>8080/tcp</c>. Also the key of services that wait for it.</summary>
    public static string PortKey(PortConfig port) =>
        string.Create(CultureInfo.InvariantCulture, $"{port.PublishedPort}/{AnyKey(port.Protocol)}");

    public NumberPool Get(Protocol protocol)
    {
        if (!_pools.TryGetValue(protocol, out NumberPool? pool))
        {
            pool = new NumberPool(16, FirstAutomatic, LastAutomatic);
            _pools.Add(protocol, pool);
        }

        return pool;
    }

    /// <summary>Excludes the UDP port of the tunnels between nodes, so that no service gets it automatically.</summary>
    public void Configure(Cluster? cluster)
    {
        if (cluster is { VXLANUDPPort: >= FirstAutomatic and <= LastAutomatic })
        {
            Get(Protocol.Udp).Block(cluster.VXLANUDPPort);
        }
    }

    /// <summary>
    /// Creates a warning when 80 % of the automatic ports are in use. Creates the next one only after less than 70 % were in use. Returns
    /// null if there is no new warning.
    /// </summary>
    public string? CheckUsage()
    {
        foreach ((Protocol protocol, NumberPool pool) in _pools)
        {
            if (pool.Used * 5u >= pool.Total * 4u && _nearlyFull.Add(protocol))
            {
                return $"services publish {pool.Used} of the {pool.Total} automatic {AnyKey(protocol)} ports. "
                    + $"Publish ports outside of {FirstAutomatic} to {LastAutomatic}, or remove published ports";
            }

            if (pool.Used * 10u < pool.Total * 7u)
            {
                _nearlyFull.Remove(protocol);
            }
        }

        return null;
    }

    /// <summary>Sets the published ports of a service.</summary>
    public void SetService(Service? before, Service? service)
    {
        if (ReferenceEquals(before?.Endpoint, service?.Endpoint))
        {
            return;
        }

        var owner = new NumberOwner(ObjectKind.Service, (service ?? before)!.Id);
        foreach (PortConfig port in (service?.Endpoint?.Ports ?? []).Where(IsPublished))
        {
            if (port.PublishMode == PublishMode.Ingress)
            {
                Get(port.Protocol).Claim(port.PublishedPort, owner, CreatedAt);
            }
            else
            {
                Get(port.Protocol).Reserve(port.PublishedPort);
            }
        }

        foreach (PortConfig port in (before?.Endpoint?.Ports ?? []).Where(IsPublished))
        {
            if (port.PublishMode != PublishMode.Ingress)
            {
                Get(port.Protocol).Unreserve(port.PublishedPort);
            }
            else if (!IsPublishedOnAllNodes(service, port))
            {
                Get(port.Protocol).Release(port.PublishedPort, owner);
            }

            waiting.Signal(PortKey(port));
            waiting.Signal(AnyKey(port.Protocol));
        }
    }

    private static bool IsPublished(PortConfig port) => port.PublishedPort is > 0 and <= ushort.MaxValue;

    private static bool IsPublishedOnAllNodes(Service? service, PortConfig port) =>
        service?.Endpoint?.Ports.Any(p =>
            p.PublishedPort == port.PublishedPort && p.Protocol == port.Protocol && p.PublishMode == PublishMode.Ingress
        ) ?? false;
}

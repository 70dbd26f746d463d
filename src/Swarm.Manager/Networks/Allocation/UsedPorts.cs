// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;
using Protocol = Swarm.Api.PortConfig.Types.Protocol;
using PublishMode = Swarm.Api.PortConfig.Types.PublishMode;

namespace Swarm.Manager;

/// <summary>The published ports of all services. Not thread-safe.</summary>
/// <remarks>
/// An ingress port has a single owner. Services can share a host-mode port because the scheduler puts their tasks on different nodes, so
/// host-mode ports have no owner and are just excluded from automatic assignment.
/// </remarks>
/// <param name="waiting">Signaled when a port is freed.</param>
internal sealed class UsedPorts(WaitingList waiting)
{
    /// <summary>The lowest automatically assigned port.</summary>
    public const uint FirstAutomatic = 30_000;

    /// <summary>The highest automatically assigned port.</summary>
    public const uint LastAutomatic = 32_767;

    private readonly SortedDictionary<Protocol, NumberPool> _pools = [];

    // The protocols with an active usage warning.
    private readonly HashSet<Protocol> _nearlyFull = [];

    /// <summary>The creation time of the service being loaded at the start of a term, or null once loading is complete.</summary>
    public DateTimeOffset? CreatedAt { get; set; }

    /// <summary>Gets the wait key for services that need any free port for a protocol.</summary>
    public static string AnyKey(Protocol protocol) => protocol.ToString().ToLowerInvariant();

    /// <summary>Formats a published port, such as <c>8080/tcp</c>, for use in messages and as a wait key.</summary>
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

    /// <summary>Excludes the VXLAN UDP port from automatic assignment.</summary>
    public void Configure(Cluster? cluster)
    {
        if (cluster?.VXLANUDPPort is >= FirstAutomatic and <= LastAutomatic)
        {
            Get(Protocol.Udp).Block(cluster.VXLANUDPPort);
        }
    }

    /// <summary>
    /// Returns a warning when automatic port usage reaches 80%; otherwise, null. It does not warn again until usage has dropped below 70%.
    /// </summary>
    public string? CheckUsage()
    {
        foreach ((Protocol protocol, NumberPool pool) in _pools)
        {
            if (pool.Used * 5u >= pool.Total * 4u && _nearlyFull.Add(protocol))
            {
                return $"services are publishing {pool.Used} of the {pool.Total} automatically assigned {AnyKey(protocol)} ports. "
                    + $"Publish ports outside the range {FirstAutomatic} to {LastAutomatic}, or remove published ports";
            }

            if (pool.Used * 10u < pool.Total * 7u)
            {
                _nearlyFull.Remove(protocol);
            }
        }

        return null;
    }

    /// <summary>Updates a service's published ports.</summary>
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

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>Selects the port of a service that a query means.</summary>
internal static class PortSelection
{
    private const string Https = "https";
    private const uint HttpsPort = 443;

    /// <summary>
    /// Gets the TCP ports of a task: first the ports of its service, then other ports that the task has reported. Ports of the node that
    /// the task has not reported are last, because perhaps nothing listens there.
    /// </summary>
    /// <returns>The ports. For a port on the task's node, the published port is the port that the task has reported.</returns>
    public static List<PortConfig> GetPorts(Service service, ClusterTask task)
    {
        IReadOnlyList<PortConfig> configured;
        if (task.Endpoint is { Ports.Count: > 0 } assigned)
        {
            configured = assigned.Ports;
        }
        else if (service.Endpoint is { Ports.Count: > 0 } allocated)
        {
            configured = allocated.Ports;
        }
        else if (service.Spec?.Endpoint is { } requested)
        {
            configured = requested.Ports;
        }
        else
        {
            configured = [];
        }

        List<PortConfig> reported = [.. task.Status?.PortStatus?.Ports ?? []];
        var ports = new List<PortConfig>();
        var unreported = new List<PortConfig>();
        foreach (PortConfig port in configured)
        {
            if (port.PublishMode != PortConfig.Types.PublishMode.Host)
            {
                ports.Add(port);
            }
            else if (reported.FindIndex(r => IsSame(r, port)) is >= 0 and var found)
            {
                ports.Add(port.WithPublishedPort(reported[found].PublishedPort));
                reported.RemoveAt(found);
            }
            else
            {
                unreported.Add(port);
            }
        }

        return [.. ports.Concat(reported).Concat(unreported).Where(static p => p.Protocol == PortConfig.Types.Protocol.Tcp)];
    }

    /// <summary>Selects a port.</summary>
    /// <param name="ports">The ports that the caller can reach.</param>
    /// <returns>The port. Null if there is none.</returns>
    public static PortConfig? Select(IReadOnlyList<PortConfig> ports, EndpointQuery query)
    {
        if (query.Port is { } name)
        {
            uint? number = GetNumber(query);
            return ports.FirstOrDefault(p => HasName(p, name))
                ?? ports.FirstOrDefault(p => p.TargetPort == number)
                ?? ports.FirstOrDefault(p => p.PublishedPort == number);
        }

        foreach (string scheme in query.Schemes)
        {
            if (ports.FirstOrDefault(p => HasName(p, scheme) || (scheme == Https && IsHttps(p))) is { } named)
            {
                return named;
            }
        }

        return ports.Count > 0 ? ports[0] : null;
    }

    /// <summary>Gets the number of the requested port.</summary>
    /// <returns>Null if the query has no port, or the name of a port.</returns>
    public static uint? GetNumber(EndpointQuery query) =>
        uint.TryParse(query.Port, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number is > 0 and <= ushort.MaxValue
            ? number
            : null;

    /// <summary>Gets whether a port uses TLS, as far as its name and number show it.</summary>
    /// <returns>True for the name <c>https</c> and for port 443.</returns>
    public static bool IsHttps(PortConfig port) => HasName(port, Https) || port.TargetPort == HttpsPort;

    private static bool HasName(PortConfig port, string name) => port.Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static bool IsSame(PortConfig reported, PortConfig port) =>
        reported.TargetPort == port.TargetPort
        && reported.Protocol == port.Protocol
        && (port.PublishedPort == 0 || reported.PublishedPort == port.PublishedPort);
}

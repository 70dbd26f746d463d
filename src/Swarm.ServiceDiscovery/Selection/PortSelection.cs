// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.ServiceDiscovery.Selection;

/// <summary>Selects the service port that matches a query.</summary>
internal static class PortSelection
{
    private const string Https = "https";
    private const uint HttpsPort = 443;

    /// <summary>
    /// Gets a task's TCP ports: the service's ports first, then any others the task reported. Unreported host-mode ports come last, because
    /// nothing may be listening on them.
    /// </summary>
    /// <returns>The ports. Host-mode ports use the published port number reported by the task.</returns>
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
    /// <returns>The matching port, or null if there is none.</returns>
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

    /// <summary>Parses the requested port as a number.</summary>
    /// <returns>The port number, or null if the query omits the port or specifies it by name.</returns>
    public static uint? GetNumber(EndpointQuery query) =>
        uint.TryParse(query.Port, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) && number is > 0 and <= ushort.MaxValue
            ? number
            : null;

    /// <summary>Infers from a port's name and number whether it uses TLS.</summary>
    /// <returns>True if the port is named <c>https</c> or targets port 443.</returns>
    public static bool IsHttps(PortConfig port) => HasName(port, Https) || port.TargetPort == HttpsPort;

    private static bool HasName(PortConfig port, string name) => port.Name.Equals(name, StringComparison.OrdinalIgnoreCase);

    private static bool IsSame(PortConfig reported, PortConfig port) =>
        reported.TargetPort == port.TargetPort
        && reported.Protocol == port.Protocol
        && (port.PublishedPort == 0 || reported.PublishedPort == port.PublishedPort);
}

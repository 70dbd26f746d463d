// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using PortConfig = Swarm.Api.PortConfig;
using PortStatus = Swarm.Api.PortStatus;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Gets the host ports that forward to a container.</summary>
internal static class ContainerPorts
{
    /// <param name="sharesLoopback">Whether the engine's loopback interface is known to be this process's.</param>
    public static PortStatus? Of(ContainerInspectResponse container, ClusterTask task, bool sharesLoopback = false)
    {
        var status = new PortStatus();
        IDictionary<string, IList<PortBinding>> ports = container.NetworkSettings?.Ports ?? new Dictionary<string, IList<PortBinding>>();
        foreach ((string key, IList<PortBinding>? bindings) in ports.OrderBy(static p => p.Key, StringComparer.Ordinal))
        {
            string[] parts = key.Split('/');
            if (
                !uint.TryParse(parts[0], NumberStyles.None, CultureInfo.InvariantCulture, out uint target)
                || !Enum.TryParse(parts.Length > 1 ? parts[1] : "tcp", ignoreCase: true, out PortConfig.Types.Protocol protocol)
            )
            {
                continue;
            }

            // Report a port once even if it is bound for both IPv4 and IPv6.
            foreach (string host in (bindings ?? []).Select(static b => b.HostPort).Distinct(StringComparer.Ordinal))
            {
                if (uint.TryParse(host, NumberStyles.None, CultureInfo.InvariantCulture, out uint published))
                {
                    bool isPrivate = FindPrivate(container, task, target) == published && protocol == PortConfig.Types.Protocol.Tcp;
                    status.Ports.Add(
                        new PortConfig
                        {
                            Name = isPrivate ? PublishedService.LoopbackPortName : NameOf(task, target, protocol, published),
                            Protocol = protocol,
                            TargetPort = target,
                            PublishedPort = isPrivate && !sharesLoopback ? 0 : published,
                            PublishMode = PortConfig.Types.PublishMode.Host,
                        }
                    );
                }
            }
        }

        return status.Ports.Count > 0 ? status : null;
    }

    /// <summary>Gets the loopback port that forwards to a container's gateway port, or null if <paramref name="target"/> has none.</summary>
    public static uint? FindPrivate(ContainerInspectResponse? container, ClusterTask task, uint target)
    {
        string key = string.Create(CultureInfo.InvariantCulture, $"{target}/tcp");
        if (
            task.Endpoint?.Ports.Any(p => p.TargetPort == target && PublishedService.IsPrivate(task, p)) != true
            || container?.NetworkSettings?.Ports?.ContainsKey(key) != true
        )
        {
            return null;
        }

        string? port = container.NetworkSettings.Ports[key]?.FirstOrDefault(static b => b.HostIP == "127.0.0.1")?.HostPort;
        return uint.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out uint number) ? number : null;
    }

    // A container port can be published more than once. Match an engine-assigned host port to an entry that has no fixed port.
    private static string NameOf(ClusterTask task, uint target, PortConfig.Types.Protocol protocol, uint published)
    {
        List<PortConfig> entries = (task.Endpoint?.Ports ?? [])
            .Where(p => p.PublishMode == PortConfig.Types.PublishMode.Host && p.TargetPort == target && p.Protocol == protocol)
            .ToList();
        PortConfig? withSamePort = entries.Find(p => p.PublishedPort == published);
        PortConfig? withoutFixedPort = entries.Find(static p => p.PublishedPort == 0);
        PortConfig? best = withSamePort ?? withoutFixedPort ?? entries.FirstOrDefault();
        return best?.Name ?? "";
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.Json.Nodes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Standalone.Containers;

/// <summary>Represents containers as tasks, so that the same scheduler and placement plugins serve both containers and services.</summary>
internal static class ContainerTasks
{
    private const string ComposeProject = "com.docker.compose.project";
    private const string ComposeService = "com.docker.compose.service";
    private const long DefaultCpuPeriodMicroseconds = 100_000;
    private const long NanoPerCpu = 1_000_000_000;

    /// <summary>Creates the task that represents a container.</summary>
    /// <param name="id">The container ID.</param>
    /// <param name="config">The create request body, or an existing container's <c>Config</c> section.</param>
    /// <param name="host">The <c>HostConfig</c> section.</param>
    public static ClusterTask Create(string id, JsonNode? config, JsonNode? host)
    {
        SortedDictionary<string, string> labels = config.GetLabels();
        var task = new ClusterTask
        {
            Id = id,
            ServiceId = GetService(labels),
            ServiceAnnotations = new Annotations { Labels = { labels } },
            Status = new ClusterTaskStatus { State = TaskState.Running },
            DesiredState = TaskState.Running,
            AssignedGenericResources = { ContainerReservations.Read(labels) },
            Spec = new TaskSpec
            {
                Container = new ContainerSpec { Image = config.GetText("Image") },
                Resources = new ResourceRequirements { Reservations = GetReservations(host) },
            },
            Endpoint = new Endpoint { Ports = { GetPorts(config, host) } },
        };
        if (host.Get("LogConfig").GetText("Type") is { Length: > 0 } driver)
        {
            task.Spec.LogDriver = new Driver { Name = driver };
        }

        task.Spec.Container.Mounts.AddRange(
            GetVolumeDrivers(host)
                .Select(static driver => new Mount
                {
                    Type = Mount.Types.Type.Volume,
                    VolumeOptions = new Mount.Types.VolumeOptions { DriverConfig = new Driver { Name = driver } },
                })
        );
        return task;
    }

    // Group containers by Compose service so that they are spread across engines like service tasks.
    private static string GetService(SortedDictionary<string, string> labels) =>
        labels.TryGetValue(ComposeProject, out string? project) && labels.TryGetValue(ComposeService, out string? service)
            ? $"{project}/{service}"
            : "";

    // Containers rarely have reservations, so fall back to their limits, as Classic Swarm did.
    private static Resources GetReservations(JsonNode? host)
    {
        long reserved = host.GetNumber("MemoryReservation");
        long cpus = host.GetNumber("NanoCpus");
        long quota = host.GetNumber("CpuQuota");
        long period = host.GetNumber("CpuPeriod") is > 0 and long given ? given : DefaultCpuPeriodMicroseconds;
        long cpusOfQuota = quota > 0 ? (long)((Int128)quota * NanoPerCpu / period) : 0;
        return new Resources
        {
            MemoryBytes = reserved > 0 ? reserved : Math.Max(0, host.GetNumber("Memory")),
            NanoCpus = cpus > 0 ? cpus : cpusOfQuota,
        };
    }

    private static IEnumerable<PortConfig> GetPorts(JsonNode? config, JsonNode? host)
    {
        // With host networking, a container occupies its exposed ports on the host.
        if (host.GetText("NetworkMode") == "host")
        {
            return config
                .GetFields("ExposedPorts")
                .Select(static port => CreatePort(port.Key, port.Key.Split('/')[0]))
                .OfType<PortConfig>();
        }

        // Containers can bind the same port on different addresses, so leave address-specific bindings to the engine.
        return host.GetFields("PortBindings")
            .SelectMany(static port =>
                port.Value.AsItems()
                    .Where(static binding => binding.GetText("HostIp") is "" or "0.0.0.0" or "::")
                    .Select(binding => CreatePort(port.Key, binding.GetText("HostPort")))
            )
            .OfType<PortConfig>();
    }

    // Returns null for an unspecified port or a range, because the engine picks the port.
    private static PortConfig? CreatePort(string target, string published) =>
        uint.TryParse(published, NumberStyles.None, CultureInfo.InvariantCulture, out uint port) && port > 0
            ? new PortConfig
            {
                Protocol = GetProtocol(target),
                PublishedPort = port,
                PublishMode = PortConfig.Types.PublishMode.Host,
            }
            : null;

    private static IEnumerable<string> GetVolumeDrivers(JsonNode? host) =>
        host.GetItems("Mounts")
            .Select(static mount => mount.Get("VolumeOptions").Get("DriverConfig").GetText("Name"))
            .Append(host.GetText("VolumeDriver"))
            .Where(static driver => driver.Length > 0);

    private static PortConfig.Types.Protocol GetProtocol(string target)
    {
        if (target.EndsWith("/udp", StringComparison.Ordinal))
        {
            return PortConfig.Types.Protocol.Udp;
        }

        return target.EndsWith("/sctp", StringComparison.Ordinal) ? PortConfig.Types.Protocol.Sctp : PortConfig.Types.Protocol.Tcp;
    }
}

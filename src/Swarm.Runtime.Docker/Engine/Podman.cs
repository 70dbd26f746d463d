// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;

namespace Swarm.Runtime.Docker.Engine;

/// <summary>Adapts Podman's Docker-compatible API where it differs from Docker's.</summary>
internal static class Podman
{
    /// <summary>Lets a container without capabilities listen on ports below 1024, as Docker does unless it shares a network.</summary>
    public static void AllowLowPorts(HostConfig host)
    {
        if (host.NetworkMode != "host")
        {
            host.Sysctls ??= new Dictionary<string, string>(StringComparer.Ordinal);
            host.Sysctls.TryAdd("net.ipv4.ip_unprivileged_port_start", "0");
        }
    }

    /// <summary>Changes the system information to what Docker would report in the same situation.</summary>
    public static void Correct(SystemInfoResponse info)
    {
        // Podman generates a new ID for each response, which would look like a replaced engine with other volumes.
        info.ID = $"podman:{info.Name}:{info.DockerRootDir}";

        // It names no default log driver. Unless it uses the journal, its logs are files without a size limit, like those of json-file.
        info.LoggingDriver = "json-file";
        info.Architecture = info.Architecture switch
        {
            "amd64" => "x86_64",
            "arm64" => "aarch64",
            _ => info.Architecture,
        };

        // It reports what the kernel supports, even if it has no permission to use it.
        if (info.CgroupVersion == "1" && EngineDescriptions.IsRootless(info))
        {
            info.CgroupDriver = EngineDescriptions.NoCgroups;
            info.MemoryLimit = false;
            info.CPUCfsQuota = false;
            info.PidsLimit = false;
        }
    }
}

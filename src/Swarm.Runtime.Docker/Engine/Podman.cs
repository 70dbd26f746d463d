// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Text.Json.Nodes;
using Docker.DotNet.Models;
using Swarm.Core.Internal;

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

    /// <summary>Moves the volumes that must not get the image's files to <c>Binds</c>, because Podman ignores that option in <c>Mounts</c>.</summary>
    public static void KeepNoCopy(CreateContainerParameters create)
    {
        // The other form can't express an anonymous volume, a subpath or a colon.
        Mount[] moved =
        [
            .. (create.HostConfig?.Mounts ?? []).Where(static mount =>
                mount.VolumeOptions?.NoCopy == true
                && mount.VolumeOptions.Subpath is null
                && !string.IsNullOrEmpty(mount.Source)
                && !mount.Target!.Contains(':', StringComparison.Ordinal)
            ),
        ];
        foreach (Mount mount in moved)
        {
            HostConfig host = create.HostConfig!;
            host.Mounts = [.. host.Mounts!.Where(other => other != mount)];
            host.Binds = [.. host.Binds ?? [], $"{mount.Source}:{mount.Target}:{(mount.ReadOnly == true ? "ro" : "rw")},nocopy"];
        }
    }

    /// <summary>Changes the system information to what Docker would report in the same situation.</summary>
    public static async Task CorrectAsync(SystemInfoResponse info, Func<Task<string?[]>> getControllers)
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

        // It reports what the kernel supports, even if it has no permission to use it. Without root, only systemd can give it a cgroup.
        if (EngineDescriptions.IsRootless(info) && (info.CgroupVersion == "1" || info.CgroupDriver != "systemd"))
        {
            info.CgroupDriver = EngineDescriptions.NoCgroups;
            SetLimits(info, []);
        }
        else if (info.CgroupVersion == "2")
        {
            // It detects swap and CPU limits by files that only cgroup v1 has, and ignores which controllers a user was delegated.
            SetLimits(info, await getControllers());
        }
    }

    /// <summary>Gets the cgroup v2 controllers that Podman may use, which only its own API lists.</summary>
    public static async Task<string?[]> GetControllersAsync(EngineAccess access, CancellationToken stop)
    {
        using var http = new HttpClient(
            new SendOnceHandler(
                new SocketsHttpHandler { UseProxy = false, ConnectCallback = async (_, token) => await access.OpenConnectionAsync(token) }
            )
        );
        http.MaxResponseContentBufferSize = EngineResponseLimit.MaxBytes;
        http.Timeout = Timeout.InfiniteTimeSpan;
        using HttpResponseMessage response = await http.GetAsync(access.GetPlainUri("v4.0.0/libpod/info"), stop);

        // A proxy may allow only Docker's API. Services can still run.
        if (response.StatusCode is HttpStatusCode.Forbidden or HttpStatusCode.NotFound)
        {
            return [];
        }

        JsonNode? info = JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(stop));
        return [.. (info?["host"]?["cgroupControllers"] as JsonArray ?? []).Select(static name => name?.ToString())];
    }

    // Podman doesn't report swap accounting. Without it, it drops a container's swap limit, which is checked before the start.
    private static void SetLimits(SystemInfoResponse info, string?[] controllers)
    {
        info.MemoryLimit = controllers.Contains("memory");
        info.SwapLimit = info.MemoryLimit;
        info.CPUCfsQuota = controllers.Contains("cpu");
        info.PidsLimit = controllers.Contains("pids");
    }
}

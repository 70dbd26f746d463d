// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Containers;

/// <summary>Tracks what the engine can enforce and the node allows, and applies those settings to containers. Thread-safe.</summary>
internal sealed class EngineCapabilities(DockerExecutorOptions options, EngineAccess access)
{
    private const string QuotaProbe = "swarm-quota-check";

    private volatile Snapshot? _current;
    private volatile Task<string?[]>? _podmanControllers;

    public bool EnforcesDiskLimits => _current?.HasQuotas == true;

    public async Task<SystemInfoResponse> GetInfoAsync(CancellationToken stop)
    {
        SystemInfoResponse info = await access.CallAsync<SystemInfoResponse>(
            static (client, token) => client.System.GetSystemInfoAsync(token),
            stop
        );
        if ((await access.ConnectAsync(stop)).IsPodman)
        {
            await Podman.CorrectAsync(info, () => GetPodmanControllersAsync().WaitAsync(stop));
        }

        return info;
    }

    /// <summary>Reads the engine's information, and returns the capabilities to advertise.</summary>
    public async Task<IReadOnlyList<string>> UpdateAsync(SystemInfoResponse info, CancellationToken stop)
    {
        string storage = $"{info.ID} {info.Driver} {info.DockerRootDir}";
        bool? hasQuotas =
            _current is { } last && last.HasQuotas is not null && last.Storage == storage
                ? last.HasQuotas
                : await HasQuotasAsync(info, stop);
        (string Name, bool IsAvailable)[] all =
        [
            (NodeCapabilities.MemoryLimit, info.MemoryLimit && info.SwapLimit),
            (NodeCapabilities.CpuLimit, info.CPUCfsQuota),
            (NodeCapabilities.PidsLimit, info.PidsLimit),
            (NodeCapabilities.DiskLimit, hasQuotas == true),
            (NodeCapabilities.Privileged, options.AllowPrivileged),
            .. options.AllowedRuntimes.Select(name => (NodeCapabilities.Runtime(name), info.Runtimes?.ContainsKey(name) == true)),
            .. options.AllowedDevices.Select(static path => (NodeCapabilities.Device(path), true)),
        ];
        string[] names = [.. all.Where(static c => c.IsAvailable).Select(static c => c.Name)];
        _current = new Snapshot(names, storage, hasQuotas, info);
        return names;
    }

    /// <summary>Rechecks the task's requirements, and applies its runtime, privileged mode, devices and swap limit.</summary>
    /// <exception cref="TaskControllerException">A setting is invalid, not allowed, or not enforceable.</exception>
    public async Task ApplyAsync(ClusterTask task, HostConfig host, CancellationToken stop)
    {
        foreach (string name in GetRequired(task))
        {
            IReadOnlyList<string> available = _current?.Names ?? await UpdateAsync(await GetInfoAsync(stop), stop);
            if (!available.Contains(name))
            {
                throw new TaskControllerException("this node cannot run the task: " + NodeCapabilities.DescribeMissing(name));
            }
        }

        if (ContainerSettings.GetRuntime(task.Spec.Container) is { } runtime)
        {
            host.Runtime = runtime;
        }

        host.Privileged = ContainerSettings.IsPrivileged(task.Spec.Container);
        foreach (SharedDevice device in ContainerSettings.GetDevices(task.Spec.Container))
        {
            host.Devices ??= [];
            host.Devices.Add(
                new DeviceMapping
                {
                    PathOnHost = device.Source,
                    PathInContainer = device.Target,
                    CgroupPermissions = device.Permissions,
                }
            );
        }

        // By default, the engine also allows swap equal to the memory limit.
        if (TaskSettings.IsStandalone(task) && task.Spec.Resources is { Limits.MemoryBytes: > 0, SwapBytes: null })
        {
            host.MemorySwap = host.Memory;
        }
    }

    /// <summary>Applies the disk limit. Call it after <see cref="ApplyAsync"/>, once the image is on the node.</summary>
    /// <exception cref="TaskControllerException">An image volume would bypass an explicit limit.</exception>
    public async Task LimitDiskAsync(ClusterTask task, ContainerPlan plan, CancellationToken stop)
    {
        Snapshot? engine = _current;
        long? requested = ContainerSettings.GetDiskLimit(task.Spec.Container);
        long defaultBytes = TaskSettings.IsStandalone(task) && engine?.HasQuotas == true ? options.SandboxDiskLimitBytes : 0;
        long bytes = requested ?? defaultBytes;
        if (bytes == 0)
        {
            return;
        }

        HostConfig host = plan.Create.HostConfig!;
        ImageInspectResponse image = await access.CallAsync<ImageInspectResponse>(
            (client, token) => client.Images.InspectImageAsync(plan.Image.Familiar, token),
            stop
        );
        if (requested is not null && image.Config?.Volumes?.Keys.FirstOrDefault(path => !IsMounted(host, path)) is { } volume)
        {
            throw new TaskControllerException(
                $"the image declares the volume {volume}, which would bypass the disk limit. "
                    + "Mount a tmpfs there to bound it, or a volume to exempt it"
            );
        }

        // On btrfs, the quota includes the image's own files.
        bytes += engine?.Info.Driver == "btrfs" ? image.Size : 0;
        string size = bytes.ToString(CultureInfo.InvariantCulture);
        host.StorageOpt = new Dictionary<string, string>(StringComparer.Ordinal) { ["size"] = size };
    }

    /// <summary>
    /// Verifies that a created container has the task's limits. An engine that cannot enforce a limit drops it, with a warning at most.
    /// </summary>
    /// <exception cref="TaskControllerException">A limit is missing, so the container must not start.</exception>
    public async Task RequireLimitsAsync(ClusterTask task, string containerId, CancellationToken stop)
    {
        Limit[] limits = [.. GetLimits(task)];
        if (limits.Length == 0)
        {
            return;
        }

        SystemInfoResponse info = _current?.Info ?? await GetInfoAsync(stop);
        ContainerInspectResponse container = await access.CallAsync<ContainerInspectResponse>(
            (client, token) => client.Containers.InspectContainerAsync(containerId, token),
            stop
        );
        HostConfig host = container.HostConfig ?? new HostConfig();

        // In these cases, the container keeps its settings, but nothing applies them.
        bool hasCgroups = info.CgroupDriver != EngineDescriptions.NoCgroups && !ContainerRuntime.Of(host, info).IgnoresLimits;
        string[] dropped = [.. limits.Where(limit => (limit.NeedsCgroup && !hasCgroups) || !limit.IsSet(host)).Select(static l => l.Name)];
        if (dropped.Length > 0)
        {
            throw new TaskControllerException(
                $"the engine would run the container without these limits: {string.Join(", ", dropped)}. Use an engine that enforces them "
                    + "(a rootless engine needs cgroup v2 with delegated controllers), or remove them from the spec"
            );
        }
    }

    private static IEnumerable<Limit> GetLimits(ClusterTask task)
    {
        if (task.Spec.Resources is { Limits.MemoryBytes: > 0 } resources)
        {
            yield return new Limit("memory", static host => host.Memory > 0);
            if (resources.SwapBytes >= 0 || (resources.SwapBytes is null && TaskSettings.IsStandalone(task)))
            {
                yield return new Limit("swap", static host => host.MemorySwap > 0);
            }
        }

        if (task.Spec.Resources is { Limits.NanoCpus: > 0 })
        {
            yield return new Limit("CPU", static host => host.NanoCPUs > 0 || host.CPUQuota > 0);
        }

        if (task.Spec.Container.PidsLimit > 0)
        {
            yield return new Limit("pids", static host => host.PidsLimit > 0);
        }

        if (ContainerSettings.GetDiskLimit(task.Spec.Container) is not null)
        {
            yield return new Limit("disk", static host => host.StorageOpt?.ContainsKey("size") == true, NeedsCgroup: false);
        }
    }

    private static bool IsMounted(HostConfig host, string path) =>
        host.Mounts?.Any(mount => mount.Target?.TrimEnd('/') == path.TrimEnd('/')) == true;

    private static string[] GetRequired(ClusterTask task)
    {
        try
        {
            IEnumerable<string> limits = TaskSettings.IsStandalone(task) ? NodeCapabilities.ForLimits(task.Spec) : [];
            return [.. NodeCapabilities.ForContainer(task.Spec.Container), .. limits];
        }
        catch (SwarmException e)
        {
            throw new TaskControllerException(e.Message, e);
        }
    }

    // This takes as long as the system information, so it is asked only once, and continues if its caller stops waiting.
    private Task<string?[]> GetPodmanControllersAsync()
    {
        Task<string?[]>? request = _podmanControllers;
        if (request is null || request.IsFaulted || request.IsCanceled)
        {
            request = access.LimitAsync(token => Podman.GetControllersAsync(access, token), CancellationToken.None);
            _podmanControllers = request;
        }

        return request;
    }

    // Returns null if the engine cannot tell right now.
    private async Task<bool?> HasQuotasAsync(SystemInfoResponse info, CancellationToken stop)
    {
        // The containerd image store, which reports a driver type, accepts a size and silently ignores it.
        IList<string[]> status = info.DriverStatus ?? [];
        bool usesContainerd = status.Any(static row => row is ["driver-type", ..]);
        if (usesContainerd || EngineDescriptions.IsRootless(info) || (await access.ConnectAsync(stop)).IsPodman)
        {
            return false;
        }

        if (info.Driver != "overlay2" || !status.Any(static row => row is ["Backing Filesystem", "xfs"]))
        {
            return info.Driver is "btrfs" or "zfs";
        }

        // The engine does not report whether XFS has project quotas. A sized volume needs them too, and needs no image.
        var probe = new VolumesCreateParameters
        {
            Name = QuotaProbe,
            DriverOpts = new Dictionary<string, string>(StringComparer.Ordinal) { ["size"] = "16m" },
        };
        try
        {
            await access.CallAsync<VolumeResponse>((client, token) => client.Volumes.CreateAsync(probe, token), stop);
            await access.CallAsync(static (client, token) => client.Volumes.RemoveAsync(QuotaProbe, force: true, token), stop);
            return true;
        }
        catch (DockerApiException e)
        {
            return EngineMessages.HasNoQuotas(EngineAccess.GetMessage(e)) ? false : null;
        }
    }

    private sealed record Limit(string Name, Func<HostConfig, bool> IsSet, bool NeedsCgroup = true);

    private sealed record Snapshot(string[] Names, string Storage, bool? HasQuotas, SystemInfoResponse Info);
}

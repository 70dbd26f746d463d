// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Net;
using Docker.DotNet;
using Docker.DotNet.Models;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Images;
using Swarm.Runtime.Docker.Networks;
using Swarm.Runtime.Docker.Snapshots;
using NodeDescription = Swarm.Api.NodeDescription;

namespace Swarm.Runtime.Docker;

/// <summary>Services shared by all of an executor's task controllers.</summary>
internal sealed record DockerServices(
    DockerExecutorOptions Options,
    EngineAccess Access,
    EngineEvents Events,
    ImagePuller Puller,
    TaskFiles Files,
    TimeProvider Time,
    FinishedTaskGuard FinishedTasks,
    EngineNetworks Networks,
    EngineNetworkSync NetworkSync,
    Action<string> OnTaskRemoved
)
{
    // Timers support at most 49 days.
    internal static readonly TimeSpan MaxGrace = TimeSpan.FromDays(40);

    // Empty anonymous volumes that are still to be removed, by container ID. A retry cannot find them once the container is gone.
    private readonly ConcurrentDictionary<string, string[]> _emptyVolumes = new(StringComparer.Ordinal);

    /// <summary>Enforces egress policies.</summary>
    public required EgressNetworks Egress { get; init; }

    /// <summary>The addresses that an allowed domain must not lead to.</summary>
    public ClusterRanges ClusterRanges { get; } = new(Networks, Time);

    /// <summary>Limits the connections that the node makes for runs and sandboxes.</summary>
    public SemaphoreSlim ProxyConnections { get; } = new(ProxyHost.MaxConnections);

    /// <summary>The executor's logger.</summary>
    public ILogger Logger { get; init; } = NullLogger.Instance;

    /// <summary>Called with the task ID when a controller is closed.</summary>
    public Action<string> OnControllerClosed { get; init; } = static _ => { };

    /// <summary>
    /// Removes containers that this node started under a former ID. Call it before creating a container, since they may hold the same
    /// volumes, ports or addresses.
    /// </summary>
    public Func<CancellationToken, Task> CleanUpFormerContainersAsync { get; init; } = static _ => Task.CompletedTask;

    /// <summary>Limits the number of containers that start at the same time.</summary>
    public SemaphoreSlim Starts { get; } = new(Options.MaxConcurrentStarts);

    /// <summary>Caps the log size of new containers.</summary>
    public LogLimit LogLimit { get; } = new();

    /// <summary>What the engine can enforce and the node allows.</summary>
    public EngineCapabilities Capabilities { get; } = new(Options, Access);

    /// <summary>Tracks whether the engine's disk is full.</summary>
    public EngineDisk Disk { get; } = new();

    /// <summary>Evicts runs and sandboxes that write too much.</summary>
    public DiskEviction Eviction { get; } = new();

    /// <summary>Checks that a suspended sandbox is safe to start.</summary>
    public RestartCheck RestartCheck { get; } = new(Access);

    /// <summary>Decides whether a task that exited early keeps its anonymous volumes.</summary>
    public EarlyExitTracker EarlyExits { get; } = new();

    /// <summary>The engine host's current boot ID, or an empty string if unknown.</summary>
    public string BootId { get; init; } = "";

    /// <summary>The latest node description obtained from the engine.</summary>
    public NodeDescription? Description { get; set; }

    /// <summary>The engine's latest system information, or null until it is first read.</summary>
    public SystemInfoResponse? Info { get; set; }

    /// <summary>Installs the guest process.</summary>
    public Guest.GuestInstaller Guest { get; } = new();

    /// <summary>Gets the node's current and former IDs.</summary>
    public Func<string[]> GetNodeIds { get; init; } = static () => [];

    /// <summary>The containers of runs and sandboxes that have a controller.</summary>
    public SandboxContainers Sandboxes => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>Runs the guest for snapshots of volumes and indexes of images.</summary>
    public HelperContainers Helpers => LazyInitializer.EnsureInitialized(ref field, () => new(this));

    /// <summary>The node's name in the cluster, or an empty string if unknown.</summary>
    public string Hostname { get; set; } = "";

    /// <summary>The node values used in templates. The node's name can differ from the engine's host name.</summary>
    public NodeDescription TemplateNode =>
        new() { Hostname = Hostname.Length > 0 ? Hostname : Description?.Hostname ?? "", Platform = Description?.Platform };

    /// <summary>Inspects a container by name or ID, or returns null if it does not exist.</summary>
    public Task<ContainerInspectResponse?> InspectAsync(string container, CancellationToken cancellationToken) =>
        Access.CallIfExistsAsync<ContainerInspectResponse>(
            (client, token) => client.Containers.InspectContainerAsync(container, token),
            cancellationToken
        );

    /// <summary>
    /// Asks a container to stop, and kills it after the grace period. Succeeds even if the container is already stopped or does not exist.
    /// </summary>
    public async Task StopAsync(string container, TimeSpan grace, CancellationToken cancellationToken)
    {
        grace = grace < MaxGrace ? grace : MaxGrace;
        var desired = new ContainerStopParameters { WaitBeforeKillSeconds = (uint)Math.Ceiling(grace.TotalSeconds) };
        await Access.CallIfExistsAsync<bool>(
            (client, token) => client.Containers.StopContainerAsync(container, desired, token),
            cancellationToken,
            grace
        );
    }

    /// <summary>
    /// Stops a container that is running or cannot be inspected. Uses the container's stop timeout, because its task may be unknown.
    /// </summary>
    /// <returns>True if the container is known to have been running.</returns>
    public async Task<bool> StopIfRunningAsync(string container, CancellationToken cancellationToken)
    {
        ContainerInspectResponse? found = null;
        try
        {
            found = await InspectAsync(container, cancellationToken);
            if (found?.State is not { Running: true })
            {
                return false;
            }
        }
        catch (DockerApiException)
        {
            // The container may be running, so stop it anyway.
        }

        await StopAsync(container, found?.Config?.StopTimeout ?? Options.StopGracePeriod, cancellationToken);
        return found is not null;
    }

    public Task<CreateContainerResponse> CreateContainerAsync(CreateContainerParameters create, CancellationToken stop)
    {
        if (Access.IsPodman)
        {
            Podman.KeepNoCopy(create);
        }

        return Access.CallAsync<CreateContainerResponse>((client, token) => client.Containers.CreateContainerAsync(create, token), stop);
    }

    /// <summary>Creates, uses, inspects and removes a probe container without starting it. Replaces any with the same name.</summary>
    /// <exception cref="SwarmException">Unavailable: the engine is not reachable, or a prune removed the container.</exception>
    public async Task<ContainerInspectResponse> ProbeAsync(
        string name,
        string image,
        CancellationToken cancellationToken,
        List<Mount>? mounts = null,
        Func<Task>? use = null
    )
    {
        var probe = new CreateContainerParameters
        {
            Name = name,
            Image = image,
            Cmd = ["true"],
            NetworkDisabled = true,
            HostConfig = mounts is null ? null : new HostConfig { Mounts = mounts },
        };
        var pruned = new SwarmException(SwarmErrorCode.Unavailable, $"the helper container {name} was removed externally");
        await RemoveAsync(name, cancellationToken);
        try
        {
            // Not cancelable, because the container could then appear after its removal below.
            await CreateContainerAsync(probe, CancellationToken.None);
            if (use is not null)
            {
                await use();
            }

            return await InspectAsync(name, cancellationToken) ?? throw pruned;
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.InvalidArgument)
        {
            if (ContainerExitStatus.IsRemoved(await InspectAsync(name, cancellationToken)))
            {
                throw pruned;
            }

            throw;
        }
        finally
        {
            await RemoveProbeAsync(name);
        }
    }

    /// <summary>Removes a task's container, but keeps any anonymous volumes that contain files, except in a crash loop.</summary>
    public async Task RemoveAndKeepDataAsync(string container, string taskId, bool isCrashLoop, CancellationToken cancellationToken)
    {
        ContainerInspectResponse? found;
        try
        {
            found = await InspectAsync(container, cancellationToken);
        }
        catch (DockerApiException)
        {
            await RemoveAsync(container, cancellationToken, keepVolumes: true);
            return;
        }

        List<MountPoint> kept = found is null ? [] : await ContainerVolumes.FindAnonymousWithFilesAsync(found, Access, cancellationToken);
        if (isCrashLoop)
        {
            kept.ForEach(mount => DockerLog.VolumeDiscarded(Logger, taskId, mount.Destination));
            kept.Clear();
        }
        else if (kept.Count > 0)
        {
            kept.ForEach(mount => DockerLog.VolumeKept(Logger, taskId, mount.Destination, mount.Name!));
            _emptyVolumes[container] = [.. found!.Mounts!.Except(kept).Select(static m => m.Name!).Where(VolumeIdentities.IsAnonymous)];
        }

        await RemoveAsync(container, cancellationToken, keepVolumes: kept.Count > 0);
        foreach (string volume in _emptyVolumes.GetValueOrDefault(container, []))
        {
            try
            {
                await Access.CallAsync((client, token) => client.Volumes.RemoveAsync(volume, force: false, token), cancellationToken);
            }
            catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
            {
                // An earlier attempt has removed it.
            }
            catch (DockerApiException e)
            {
                DockerLog.VolumeNotRemoved(Logger, taskId, volume, EngineAccess.GetMessage(e));
            }
        }

        _emptyVolumes.TryRemove(container, out _);
    }

    /// <summary>
    /// Removes a container, in any state. The removal may still be in progress when this method returns.
    /// </summary>
    /// <param name="container">The container name or ID.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <param name="keepVolumes">True to keep the container's anonymous volumes.</param>
    /// <returns>False if the removal is still in progress.</returns>
    public async Task<bool> RemoveAsync(string container, CancellationToken cancellationToken, bool keepVolumes = false)
    {
        var desired = new ContainerRemoveParameters { Force = true, RemoveVolumes = !keepVolumes };
        try
        {
            await Access.CallAsync((client, token) => client.Containers.RemoveContainerAsync(container, desired, token), cancellationToken);
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            // The container is already removed.
        }
        catch (DockerApiException e) when (e.StatusCode == HttpStatusCode.Conflict)
        {
            if (EngineMessages.IsRemovalInProgress(EngineAccess.GetMessage(e)))
            {
                // An earlier call that was canceled is still removing the container.
                return false;
            }

            throw new TaskControllerException(TaskControllerErrorKind.Temporary, EngineAccess.GetMessage(e), e);
        }

        return true;
    }

    // No task owns a probe, so nothing else would remove it before its next use.
    private async Task RemoveProbeAsync(string name)
    {
        try
        {
            await RemoveAsync(name, CancellationToken.None);
        }
        catch (SwarmException)
        {
            await RemoveAsync(name, CancellationToken.None);
        }
    }
}

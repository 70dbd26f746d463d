// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Docker.Secrets;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Snapshots;

/// <summary>The task that is using a sandbox's container.</summary>
internal interface ISandboxUser
{
    /// <summary>Gets the guest, or null until the task is prepared.</summary>
    GuestClient? Guest { get; }

    /// <summary>Gets whether the task has a new container in which no program has started.</summary>
    bool IsPristine { get; }

    bool MayHavePrograms { get; }
}

/// <summary>
/// The files in a sandbox's container. While a task uses the container, requests go to its guest. Between tasks, they go to the parked
/// container, or start it for maintenance. Thread-safe.
/// </summary>
/// <remarks>
/// A parked container needs no timer: its guest exits when the lease from the last request ends, even if the node is gone by then.
/// </remarks>
#pragma warning disable CA1001 // Neither the semaphores nor the token source have a wait handle or a timer.
internal sealed class SandboxFileSet(ClusterTask task, ITaskDependencies dependencies, DockerServices services) : ISandboxFileSet
{
    private readonly Lock _lock = new();
    private readonly ContainerProvisioner _provisioner = new(task, dependencies, services, static (_, _) => Task.CompletedTask);

    // A guest serves one connection at a time.
    private readonly SemaphoreSlim _turn = new(1);

    // Held while starting or stopping the container between tasks. A task waits for this, but never for a request.
    private readonly SemaphoreSlim _changing = new(1);
    private CancellationTokenSource _claimed = new();
    private volatile ISandboxUser? _user;
    private volatile bool _isParked;
    private volatile bool _isFrozen;

    public bool MayWrite => _user?.MayHavePrograms == true && !_isFrozen;

    /// <summary>Gets the image's fingerprint from a description until the capture that follows it.</summary>
    public string? AwaitedImage { get; private set; }

    /// <summary>Gets or sets whether a task that was resumed before this node started has used the container.</summary>
    public bool WasResumed { get; set; }

    /// <summary>Rejects a resume that would start without the files. The leader then restores them into a new container.</summary>
    public Task RequireResumableAsync(CancellationToken cancellationToken) =>
        _provisioner.CallAsync(
            async stop =>
            {
                ContainerInspectResponse? container = await _provisioner.Container.FindReadableAsync(stop);
                if (container is not null && await GVisorWorkspaces.DiscardsFilesAsync(container, services, stop))
                {
                    // Only the parked container has the files, so it must stay for their snapshot.
                    throw container.State is { Running: true } && !WasResumed
                        ? new TaskControllerException("its files are still being saved. Try again")
                        : GVisorWorkspaces.Discarded();
                }
            },
            cancellationToken
        );

    /// <summary>Gives the container to a task, and aborts any request that is using it without one.</summary>
    /// <returns>A task that completes once nothing else can start or stop the container.</returns>
    public async Task ClaimAsync(ISandboxUser user, CancellationToken stop)
    {
        CancellationTokenSource claimed;
        lock (_lock)
        {
            _user = user;
            _isParked = false;
            claimed = _claimed;
        }

        await claimed.CancelAsync();
        await _changing.WaitAsync(stop);
        _changing.Release();
    }

    public bool IsUsedBy(ISandboxUser user) => _user == user;

    /// <summary>Gets whether a task that is ending must stop the container. One that ends before it resumes must disturb nobody.</summary>
    public bool MustBeStoppedBy(ISandboxUser user) => _user == user || (_user is null && !_isParked && _turn.CurrentCount > 0);

    public void Release(ISandboxUser user, bool isParked)
    {
        lock (_lock)
        {
            if (_user == user)
            {
                _user = null;
                _isParked = isParked;
                _claimed = new CancellationTokenSource();
            }
        }
    }

    /// <summary>Restarts the wait of a parked container. Does nothing to any other.</summary>
    public async Task ExtendParkingAsync(CancellationToken cancellationToken)
    {
        (ISandboxUser? user, CancellationToken claimed) = GetUser();
        if (user is null && await _turn.WaitAsync(0, cancellationToken))
        {
            using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, claimed);
            try
            {
                if (await FindAsync(either.Token) is { State.Running: true } container)
                {
                    using GuestClient guest = await CreateClientAsync(container, either.Token);
                    await guest.ConnectAsync(either.Token);
                }
            }
            catch (Exception e)
                when (e is SwarmException or DockerApiException or TaskControllerException or OperationCanceledException
                    && !cancellationToken.IsCancellationRequested
                )
            {
                // A capture can still start the container.
            }
            finally
            {
                _turn.Release();
            }
        }
    }

    public Task<NodeDataResult> DescribeAsync(CancellationToken cancellationToken)
    {
        return SnapshotErrors.TranslateAsync(DescribeImageAsync());

        async Task<NodeDataResult> DescribeImageAsync()
        {
            ImageSource image = await ImageSources.DescribeAsync(await FindAsync(cancellationToken), services, cancellationToken);
            AwaitedImage = image.Fingerprint;
            await ExtendParkingAsync(cancellationToken);
            return new NodeDataResult { Image = image };
        }
    }

    public Task<long> MeasureFilesAsync(CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(
            UseAsync(static (files, _, stop) => files.MeasureFilesAsync(stop), endsParking: false, cancellationToken)
        );

    public Task<CaptureKind> CaptureAsync(Stream? since, Stream archive, Stream index, CancellationToken cancellationToken)
    {
        AwaitedImage = null;
        return SnapshotErrors.TranslateAsync(CaptureIntactAsync());

        // What is left in a container that has lost its files must not replace their snapshot.
        async Task<CaptureKind> CaptureIntactAsync()
        {
            ContainerInspectResponse container = await FindAsync(cancellationToken);
            if (WasResumed && await GVisorWorkspaces.DiscardsFilesAsync(container, services, cancellationToken))
            {
                throw GVisorWorkspaces.Discarded();
            }

            // Under gVisor, a write through a mapping never changes its file's time, so an index can't tell what has changed.
            services.Info ??= await services.Capabilities.GetInfoAsync(cancellationToken);
            bool isGVisor = ContainerRuntime.Of(container.HostConfig, services.Info).IsGVisor;
            return await UseAsync(
                (files, isRetry, stop) => files.CaptureAsync(isRetry || isGVisor ? null : since, archive, index, stop),
                endsParking: true,
                cancellationToken
            );
        }
    }

    public Task RestoreAsync(IAsyncEnumerable<Stream> archives, Stream index, CancellationToken cancellationToken) =>
        SnapshotErrors.TranslateAsync(RestorePristineAsync(GetArchives, archives, index, cancellationToken));

    public Task RestoreMountAsync(string target, IAsyncEnumerable<Stream> archives, CancellationToken cancellationToken)
    {
        return SnapshotErrors.TranslateAsync(RestorePristineAsync(Select, archives, Stream.Null, cancellationToken));

        GuestArchives Select(GuestClient guest, ContainerInspectResponse container) =>
            container.Mounts?.Any(mount => mount.Destination == target.TrimEnd('/') && ContainerVolumes.IsAnonymous(mount, container))
            == true
                ? GuestArchives.ForVolume(guest, target)
                : throw new SwarmException(SwarmErrorCode.FailedPrecondition, $"the container has no anonymous volume at {target}");
    }

    public Task<IFreeze?> FreezeAsync(CancellationToken cancellationToken)
    {
        return SnapshotErrors.TranslateAsync(FreezeRunningAsync());

        async Task<IFreeze?> FreezeRunningAsync()
        {
            GuestClient guest = _user?.Guest ?? throw Resumed();
            IList<MountPoint> mounts = (await FindAsync(cancellationToken)).Mounts ?? [];
            string[] volumes = [.. mounts.Where(static mount => mount is { Type: "volume", RW: true }).Select(static m => m.Destination)];
            try
            {
                var freeze = new Freeze(this, await GuestArchives.FreezeAsync(guest, volumes, cancellationToken));
                _isFrozen = true;
                return freeze;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
            {
                return null;
            }
        }
    }

    private static SwarmException Resumed() => new(SwarmErrorCode.Aborted, "the sandbox is being started or removed. Try again");

    private async Task<bool> RestorePristineAsync(
        Func<GuestClient, ContainerInspectResponse, GuestArchives> select,
        IAsyncEnumerable<Stream> archives,
        Stream index,
        CancellationToken stop
    )
    {
        if (_user is not { IsPristine: true, Guest: { } guest })
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "only a new task that is ready and has not started can be restored"
            );
        }

        await select(guest, await FindAsync(stop)).RestoreAsync(archives, index, stop);
        return true;
    }

    private (ISandboxUser? User, CancellationToken Claimed) GetUser()
    {
        lock (_lock)
        {
            return (_user, _claimed.Token);
        }
    }

    private async Task<ContainerInspectResponse> FindAsync(CancellationToken stop)
    {
        ContainerInspectResponse? found = await _provisioner.Container.FindAsync(stop);
        return ContainerExitStatus.IsRemoved(found) ? throw ContainerProvisioner.FilesGone() : found!;
    }

    // Podman reaches a parked guest only by executing a helper, which reads the same files as a start.
    private async Task<GuestClient> CreateClientAsync(ContainerInspectResponse before, CancellationToken stop)
    {
        bool isParked = before.State is { Running: true };
        if (isParked && services.Access.IsPodman)
        {
            await _provisioner.RequireSafeAsync(before, stop);
        }

        return IdleGuest.CreateClient(services, before.ID, services.Options.ParkTime, isJustStarted: !isParked);
    }

    private GuestArchives GetArchives(GuestClient guest, ContainerInspectResponse container) =>
        GuestArchives.ForWorkspace(
            guest,
            (container.Mounts ?? [])
                .Where(mount => ContainerVolumes.IsAnonymous(mount, container))
                .Select(static mount => mount.Destination),
            [
                .. DependencyPlanner.GetTargets(task.Spec.Container),
                .. task
                    .Spec.Container.Mounts.Where(static mount => mount.Type == Api.Mount.Types.Type.Tmpfs)
                    .Select(static mount => mount.Target),
            ],
            stop => services.Helpers.IndexImageAsync(container, stop)
        );

    private async Task<T> UseAsync<T>(
        Func<GuestArchives, bool, CancellationToken, Task<T>> use,
        bool endsParking,
        CancellationToken cancellationToken
    )
    {
        (ISandboxUser? user, CancellationToken claimed) = GetUser();
        if (user is not null)
        {
            try
            {
                ContainerInspectResponse container = await FindAsync(cancellationToken);
                return await use(GetArchives(user.Guest ?? throw Resumed(), container), false, cancellationToken);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
            {
                throw new SwarmException(
                    SwarmErrorCode.FailedPrecondition,
                    "the sandbox was started by an older version. Suspend it first",
                    e
                );
            }
        }

        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, claimed);
        try
        {
            await _turn.WaitAsync(either.Token);
            try
            {
                return await UseIdleAsync(files => use(files, false, either.Token), endsParking, claimed, either.Token);
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
            {
                // An older version's guest was parked. A maintenance start replaces it.
                return await UseIdleAsync(files => use(files, true, either.Token), endsParking, claimed, either.Token);
            }
            finally
            {
                _turn.Release();
            }
        }
        catch (Exception) when (claimed.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw Resumed();
        }
    }

    private async Task<T> UseIdleAsync<T>(
        Func<GuestArchives, Task<T>> use,
        bool endsParking,
        CancellationToken claimed,
        CancellationToken stop
    )
    {
        ContainerInspectResponse container = await FindAsync(stop);
        bool isParked = container.State is { Running: true };
        bool staysParked = false;
        try
        {
            if (!isParked)
            {
                await ChangeAsync(_ => _provisioner.StartForMaintenanceAsync(container, stop), stop);
            }

            // After a resume, a reconnection would take the container's new guest away from its task.
            using GuestClient guest = await CreateClientAsync(container, stop);
            using CancellationTokenRegistration claim = claimed.Register(guest.Dispose);
            using CancellationTokenRegistration disposal = services.Access.OnDisposed(guest.Dispose);

            // The connection keeps the guest alive while its image is being indexed.
            await guest.RetryAsync(Task.FromResult, GuestClient.KillTimeout, stop);
            T result = await use(GetArchives(guest, container));
            staysParked = isParked && !endsParking;
            return result;
        }
        catch (OperationCanceledException) when (isParked && !endsParking)
        {
            staysParked = true;
            throw;
        }
        finally
        {
            if (!staysParked)
            {
                // If this fails, the lease stops the container.
                await ChangeAsync(StopAsync, claimed).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }

        async Task StopAsync(CancellationToken limit)
        {
            _isParked = false;
            await _provisioner.KillAsync(limit);
            await _provisioner.FinishSuspensionAsync(claimed);
        }
    }

    // The step's token is only a time limit. A canceled start or kill could reach the engine after the next task has resumed the container.
    private async Task ChangeAsync(Func<CancellationToken, Task> step, CancellationToken stop)
    {
        await _changing.WaitAsync(stop);
        try
        {
            if (_user is not null)
            {
                throw Resumed();
            }

            stop.ThrowIfCancellationRequested();
            using var limit = new CancellationTokenSource(services.Options.CallTimeout, services.Time);
            await step(limit.Token);
        }
        finally
        {
            _changing.Release();
        }
    }

    private sealed class Freeze(SandboxFileSet files, GuestChannel channel) : IFreeze
    {
        public async Task EndAsync(CancellationToken cancellationToken)
        {
            files._isFrozen = false;
            await channel.SendAsync(Swarm.Guest.FrameKind.End, default, cancellationToken);
            await channel.ReadResultAsync(cancellationToken);
        }

        public void Dispose()
        {
            files._isFrozen = false;
            channel.Dispose();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet;
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Guest;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker.Guest;

/// <content>
/// Sandboxes that can be suspended. However such a task ends, its container is kept: stopped, or parked for a snapshot.
/// A later task borrows it from the first.
/// </content>
internal sealed partial class GuestTaskController
{
    // Shorter than the time after which a guest counts as silent.
    private static readonly TimeSpan SyncTimeout = TimeSpan.FromSeconds(10);

    private bool IsSuspendable => TaskSettings.IsSuspendable(_task);

    private bool IsSaved =>
        _task.ServiceAnnotations.Labels.ContainsKey(TaskSettings.SavedLabel.Name) && _task.DesiredState != Api.TaskState.Remove;

    private bool IsResumed => TaskSettings.GetResumedTaskId(_task) is not null;

    private static TaskExitException Suspended() => new("the sandbox was suspended") { IsEvicted = true };

    // Code can't replace a top-level mount point unless the image has a link there. The guest can be trusted until code runs, and is much
    // faster than an export, which reaches /work only after all of /usr.
    private async Task RejectLinkedMountPointsAsync(CancellationToken stop)
    {
        foreach (string path in await _provisioner.GetTopLevelMountsAsync(stop))
        {
            await foreach (TaskFile file in ListFilesAsync(path, depth: 0, stop))
            {
                if (file.Kind == TaskFileKind.Other)
                {
                    throw new TaskControllerException(
                        $"the image can't be used with SuspendWhenIdle: the mount point {path} is a symbolic link or a special file. "
                            + "Mount it at another path"
                    );
                }
            }
        }
    }

    private async Task ResumeAsync(CancellationToken stop)
    {
        try
        {
            await ResumeGuestAsync(stop);
        }
        catch (TaskExitException e) when (_guestStarts < MaxGuestStarts)
        {
            // The engine may have restarted in the middle, and nothing has run yet.
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, e.Message, e);
        }
    }

    private async Task ResumeGuestAsync(CancellationToken stop)
    {
        // An earlier attempt's guest may be connected, and is about to be killed.
        if (_guestStarts++ > 0)
        {
            _guest.Dispose();
            (_provisioner, _guest, _main) = CreateParts();
        }

        await _files.RequireResumableAsync(stop);
        await _files.ClaimAsync(this, stop);
        ContainerInspectResponse container = await _provisioner.ResumeAsync(stop);
        _guest.MayHaveStopped = false;
        Task<GuestConnection> connecting = _guest.RetryAsync(Task.FromResult, _services.Options.CallTimeout, stop);

        // The image's name may refer to another image by now.
        try
        {
            _image = await InspectImageAsync(container.Image, stop);
        }
        catch (Exception e)
            when (e
                    is DockerApiException { StatusCode: System.Net.HttpStatusCode.NotFound }
                        or TaskControllerException { Reason: StatusReason.ImageNotFound }
            )
        {
            _image = await InspectImageAsync(ImageReference.Parse(Spec.Image).Familiar, stop);
        }

        GuestConnection connection = await connecting;
        long createdAt = new DateTimeOffset(container.Created.ToUniversalTime()).ToUnixTimeSeconds();
        GuestSettings settings = GetSettings(_image) with { CreatedAt = Math.Max(1, createdAt) };
        await _guest.CallAsync(Operation.Configure, settings.Write(), stop);
        connection.IsConfigured = true;
        await WriteSecretsAsync(stop);
        Reach(Phase.Prepared);
    }

    // Runs a step, and stops the container if that was the task's last step.
    private async Task SuspendAfterAsync(Func<CancellationToken, Task> step, bool isLast, CancellationToken stop)
    {
        try
        {
            await step(stop);
        }
        catch (Exception e) when (IsSuspendable && IsFinal(e))
        {
            if (!await SuspendAsync(stop) && (IsResumed || _task.Status?.State >= Api.TaskState.Running || _phase >= Phase.StartSent))
            {
                throw ContainerProvisioner.FilesGone();
            }

            throw;
        }

        if (IsSuspendable && isLast)
        {
            await SuspendAsync(stop);
        }

        static bool IsFinal(Exception error) => TaskControllerException.Classify(error) is TaskOutcomeKind.Exited or TaskOutcomeKind.Failed;
    }

    // Returns whether the container still exists.
    private async Task<bool> SuspendAsync(CancellationToken stop)
    {
        StopWatchingDisk();
        using var limit = new CancellationTokenSource(SyncTimeout, _services.Time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(stop, limit.Token);
        bool hasGuest = _guest.End is null && _files.IsUsedBy(this);
        if (hasGuest && MayHaveRun)
        {
            // Best effort, because the kernel writes the files soon anyway.
            await SucceedsAsync(_guest.CallAsync(Operation.Sync, null, either.Token));
        }

        if (hasGuest && IsPrepared && IsSaved && await SucceedsAsync(ParkAsync(either.Token)))
        {
            Reach(Phase.Parked);
        }

        // A guest serves one controller at a time, and the next one belongs to another task.
        _guest.SetEnd(Suspended());
        _started.TrySetResult(false);
        bool isParked = _phase == Phase.Parked;
        bool exists = true;
        if (isParked && _files.IsUsedBy(this))
        {
            _provisioner.DeleteSecrets();
        }
        else if (!isParked && _files.MustBeStoppedBy(this))
        {
            await _provisioner.KillAsync(stop);
            exists = await _provisioner.FinishSuspensionAsync(stop);
        }

        _files.Release(this, isParked);
        return exists;

        static async Task<bool> SucceedsAsync(Task step)
        {
            await step.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
            return step.IsCompletedSuccessfully;
        }
    }

    // A prune spares a running container. The guest answers the first call only once it is the last process.
    private async Task ParkAsync(CancellationToken stop)
    {
        await _guest.WaitAsync(Operation.Stop, null, stop);
        Reach(Phase.Parking);
        await _guest.CallAsync(Operation.Renew, new Writer().Add(GetLease()), stop);
    }
}

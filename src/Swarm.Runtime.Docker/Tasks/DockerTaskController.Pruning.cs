// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker;

/// <content>Recovery from <c>docker system prune</c>, which removes every container that is not running, and whatever it used.</content>
internal sealed partial class DockerTaskController
{
    private const int MaxRestores = 3;

    private readonly bool _wasPrepared = task.Status?.State is Api.TaskState.Ready or Api.TaskState.Starting;
    private volatile bool _hasUploadedFiles;

    // Uploaded files exist only in the container.
    private bool IsReplaceable => _container.IsReplaceable && !_hasUploadedFiles && (_wasPrepared || _container.Id is not null);

    private static bool IsPermanent(Exception error) =>
        TaskControllerException.Classify(error) is TaskOutcomeKind.Exited or TaskOutcomeKind.Failed;

    // A prune can remove the image after its pull, or the container before it is fully prepared. The next attempt starts over.
    private async Task ThrowIfPrunedAsync(TaskControllerException notFound, CancellationToken stop)
    {
        bool isContainerGone = _container.Id is not null && _task.Networks.Count > 1 && await _container.FindAsync(stop) is null;
        if (isContainerGone || (_image is { } image && !await services.Puller.IsLocalAsync(image, stop)))
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, notFound.Message, notFound);
        }
    }

    private async Task StartOrRestoreAsync(CancellationToken stop)
    {
        for (int restores = 0; ; restores++)
        {
            try
            {
                await StartContainerAsync(stop);
                return;
            }
            catch (Exception e) when (_container.IsReplaceable && IsPermanent(e))
            {
                if (await TryRestoreAsync(e, mayKeepContainer: restores < MaxRestores, stop))
                {
                    if (restores < MaxRestores)
                    {
                        continue;
                    }

                    // Something keeps pruning. The agent tries again after a delay.
                    throw new TaskControllerException(TaskControllerErrorKind.Temporary, e.Message, e);
                }

                // TaskExitException would say that the program may have run.
                if (e is TaskExitException)
                {
                    throw new TaskControllerException($"container {_container.Name} was removed externally before it started", e);
                }

                throw;
            }
        }
    }

    // Returns false if nothing was pruned, or if it cannot be replaced.
    private async Task<bool> TryRestoreAsync(Exception error, bool mayKeepContainer, CancellationToken cancellationToken)
    {
        bool isRestored = false;
        await CallAsync(
            async stop =>
            {
                ContainerInspectResponse? found = await _container.FindAsync(stop);
                bool exists = !ContainerExitStatus.IsRemoved(found);

                // Another task may already have recreated the network, so the error can be the only trace of the prune.
                if (exists && !EngineMessages.IsNetworkMissing(error.Message) && !await IsNetworkMissingAsync(found!, stop))
                {
                    return;
                }

                // A failed start can leave the container bound to the old network's ID, so prefer a new container.
                if (IsReplaceable)
                {
                    await ReplaceContainerAsync(found, stop);
                    isRestored = true;
                }
                else if (exists && mayKeepContainer)
                {
                    // The start itself creates the other kinds of network.
                    await services.Egress.PrepareAsync(_task, new CreateContainerParameters { HostConfig = new HostConfig() }, stop);
                    isRestored = true;
                }
            },
            cancellationToken
        );
        return isRestored;
    }

    // Only networks that the node creates count, because no retry would bring back the others.
    private async Task<bool> IsNetworkMissingAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        string[] created = [.. (await GetNetworksAsync(stop)).Select(static n => n.Name), EgressNetworks.GetName(_task)];
        string[] joined = [.. created.Intersect(container.NetworkSettings?.Networks?.Keys ?? [])];
        return joined.Length > 0 && joined.Except((await services.Networks.ListAsync(stop)).Select(static n => n.Name)).Any();
    }

    private async Task ReplaceContainerAsync(ContainerInspectResponse? remains, CancellationToken stop)
    {
        if (remains is not null && !await services.RemoveAsync(remains.ID, stop))
        {
            await _container.WaitUntilAsync(static c => c is null, stop);
        }

        DockerLog.ContainerRestored(services.Logger, _task.Id);
        try
        {
            await PrepareAsync(stop);
        }
        catch (TaskControllerException e) when (e.Kind == TaskControllerErrorKind.AlreadyPrepared)
        {
            // An earlier attempt, whose response was lost, has created it.
        }
    }

    // A start whose response was lost may have run the program to its end. One that was itself lost leaves the container replaceable.
    private async Task<bool> HasRunAndBeenPrunedAsync(CancellationToken stop) =>
        !_container.IsReplaceable
        && !await _container.WasStartLostAsync(stop)
        && await _container.FindPrunedExitCodeAsync(stop) is not null;

    private async Task ReportRemovedAsync(CancellationToken stop)
    {
        if (await _container.WasStartLostAsync(stop))
        {
            throw NeverStarted();
        }

        int exitCode = await _container.FindPrunedExitCodeAsync(stop) ?? throw ContainerExitStatus.Removed(_container.Name);
        ContainerExitStatus.ThrowIfFailed(new ContainerInspectResponse { State = new State { ExitCode = exitCode } }, _container.Name);
    }
}

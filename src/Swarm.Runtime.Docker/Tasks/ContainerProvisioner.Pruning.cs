// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Internal;

namespace Swarm.Runtime.Docker;

/// <content>Recovery from <c>docker system prune</c>, which removes every container that is not running, and whatever it used.</content>
internal sealed partial class ContainerProvisioner
{
    private const int MaxRestores = 3;

    private readonly bool _wasPrepared = task.Status?.State is Api.TaskState.Ready or Api.TaskState.Starting;

    /// <summary>Gets or sets whether the container has files that a replacement would lack.</summary>
    public bool HasUploadedFiles { get; set; }

    public bool IsReplaceable => Container.IsReplaceable && !HasUploadedFiles && (_wasPrepared || Container.Id is not null);

    private static bool IsPermanent(Exception error) =>
        TaskControllerException.Classify(error) is TaskOutcomeKind.Exited or TaskOutcomeKind.Failed;

    // A prune can remove the image after its pull, or the container before it is fully prepared. The next attempt starts over.
    private async Task ThrowIfPrunedAsync(TaskControllerException notFound, CancellationToken stop)
    {
        bool isContainerGone = Container.Id is not null && _task.Networks.Count > 1 && await Container.FindAsync(stop) is null;
        if (isContainerGone || (_image is { } image && !await services.Puller.IsLocalAsync(image, stop)))
        {
            throw new TaskControllerException(TaskControllerErrorKind.Temporary, notFound.Message, notFound);
        }
    }

    /// <summary>Starts the container, after replacing what was pruned. Returns false if it had been started before.</summary>
    public async Task<bool> StartAsync(CancellationToken stop)
    {
        for (int restores = 0; ; restores++)
        {
            try
            {
                return await CallAsync(StartContainerAsync, stop);
            }
            catch (Exception e) when (Container.IsReplaceable && IsPermanent(e))
            {
                if (await CallAsync(token => TryRestoreAsync(e, mayKeepContainer: restores < MaxRestores, token), stop))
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
                    throw new TaskControllerException($"container {Container.Name} was removed externally before it started", e);
                }

                throw;
            }
        }
    }

    // Returns false if nothing was pruned, or if it cannot be replaced.
    private async Task<bool> TryRestoreAsync(Exception error, bool mayKeepContainer, CancellationToken stop)
    {
        ContainerInspectResponse? found = await Container.FindAsync(stop);
        bool exists = !ContainerExitStatus.IsRemoved(found);

        // Another task may already have recreated the network, so the error can be the only trace of the prune.
        if (exists && !EngineMessages.IsNetworkMissing(error.Message) && !await IsNetworkMissingAsync(found!, stop))
        {
            return false;
        }

        // A failed start can leave the container bound to the old network's ID, so prefer a new container.
        if (IsReplaceable)
        {
            await ReplaceContainerAsync(found, stop);
            return true;
        }

        if (exists && mayKeepContainer)
        {
            // The start itself creates the other kinds of network.
            await services.Egress.PrepareAsync(_task, new CreateContainerParameters { HostConfig = new HostConfig() }, stop);
        }

        return exists && mayKeepContainer;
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
            await Container.WaitUntilAsync(static c => c is null, stop);
        }

        DockerLog.ContainerRestored(services.Logger, _task.Id);
        await CreateAsync(stop);
    }

    // A start whose response was lost may have run the program to its end. One that was itself lost leaves the container replaceable.
    private async Task<bool> HasRunAndBeenPrunedAsync(CancellationToken stop) =>
        !Container.IsReplaceable && !await Container.WasStartLostAsync(stop) && await Container.FindPrunedExitCodeAsync(stop) is not null;
}

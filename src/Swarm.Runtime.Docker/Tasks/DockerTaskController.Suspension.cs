// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker;

/// <content>Stopping a sandbox's container, and starting it again for a later task.</content>
internal sealed partial class DockerTaskController
{
    /// <summary>Gets the ID of the task that is resuming the container, if any. This controller's task has the first task's ID.</summary>
    public string? BorrowerId { get; init; }

    public static TaskControllerException FilesGone() =>
        new("its container was removed, for example by a prune, so its files are gone") { Reason = StatusReason.DataGone };

    /// <summary>Rejects a new container that could never be resumed, before it has files to lose.</summary>
    public Task RequireResumableAsync(CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                if (
                    await _container.FindAsync(stop) is { } found
                    && await services.RestartCheck.FindProblemAsync(_task.Id, found, isFinal: false, stop) is { } problem
                )
                {
                    throw new TaskControllerException($"the image can't be used with SuspendWhenIdle: {problem}");
                }
            },
            cancellationToken
        );

    /// <summary>Gets the mount points in the root directory, which <see cref="RestartCheck"/> skips.</summary>
    public async Task<string[]> GetTopLevelMountsAsync(CancellationToken stop)
    {
        ContainerInspectResponse container = await _container.FindAsync(stop) ?? throw FilesGone();
        IEnumerable<string> paths = (container.Mounts ?? []).Select(static mount => mount.Destination.TrimEnd('/'));
        return [.. paths.Where(static path => path.LastIndexOf('/') == 0)];
    }

    /// <summary>Lists the secrets that the container's guest must write each time it starts.</summary>
    public async Task<DependencyFile[]> ListFilesInMemoryAsync(CancellationToken stop) =>
        services.Files.IsNeeded(_task) ? [.. (await PlanAsync(stop)).Files.Where(static file => file.MemoryPath is not null)] : [];

    /// <summary>Starts the existing container with a new guest. Never creates one.</summary>
    /// <returns>The container's state before the start.</returns>
    public async Task<ContainerInspectResponse> ResumeAsync(CancellationToken cancellationToken)
    {
        ContainerInspectResponse? found = null;
        await CallAsync(
            async stop =>
            {
                found = await _container.FindReadableAsync(stop);
                if (ContainerExitStatus.IsRemoved(found))
                {
                    throw FilesGone();
                }

                // An earlier attempt or someone else has started it.
                if (found!.State is { Running: true })
                {
                    await _container.KillAsync(stop);
                }

                if (await services.RestartCheck.FindProblemAsync(_task.Id, found, isFinal: true, stop) is { } problem)
                {
                    throw new TaskControllerException($"it is not safe to start: {problem}");
                }

                if (services.Files.IsNeeded(_task))
                {
                    _copiesFiles = found.Config?.Labels?.ContainsKey(ContainerLabels.CopiedFiles) == true;
                    ContainerPlan plan = await PlanAsync(stop);
                    services.Files.Write(plan, _task);
                    await CopiedFiles.CopyAsync(services.Access, found.ID, plan.Files, _task.Spec.Container.ReadOnly, stop);
                }

                await services.Guest.UpgradeAsync(services, found, _task.NodeId, stop);
                await RestoreEgressAsync(found, stop);
                services.RestartCheck.Forget(_task.Id);
                _container.ForgetExit();
                _hasStartedContainer = true;
                await _container.StartAsync(stop);
            },
            cancellationToken
        );
        return found!;
    }

    /// <summary>Kills the container, and deletes the secrets that it had mounted.</summary>
    /// <returns>Whether the container still exists.</returns>
    public async Task<bool> SuspendAsync(CancellationToken cancellationToken)
    {
        bool exists = false;
        await CallAsync(
            async stop =>
            {
                if (await _container.FindIdAsync(stop))
                {
                    await _container.KillAsync(stop);
                    ContainerInspectResponse? stopped = await _container.FindAsync(stop);
                    exists = !ContainerExitStatus.IsRemoved(stopped);
                    if (exists)
                    {
                        // A resume repeats the check unless it has passed.
                        await services.RestartCheck.FindProblemAsync(_task.Id, stopped!, isFinal: false, stop);
                    }
                }

                services.Files.Delete(_task.NodeId, _task.Id);
            },
            cancellationToken
        );
        return exists;
    }

    // A stopped container doesn't protect its network from a prune, and stays bound to the old network's ID.
    private async Task RestoreEgressAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        string name = EgressNetworks.GetName(_task);
        if (container.HostConfig?.NetworkMode == name)
        {
            await services.Egress.PrepareAsync(_task, new CreateContainerParameters { HostConfig = new HostConfig() }, stop);
            string? id = (await services.Networks.ListAsync(stop)).Find(network => network.Name == name)?.ID;
            if (container.NetworkSettings?.Networks?.Values.Any(endpoint => endpoint.NetworkID == id) != true)
            {
                await DisconnectAsync(stop);
                var parameters = new NetworkConnectParameters { Container = container.ID };
                await services.Access.CallAsync((client, token) => client.Networks.ConnectNetworkAsync(name, parameters, token), stop);
            }
        }

        await services.Egress.EnforceAsync(_task, dependencies, stop);
    }
}

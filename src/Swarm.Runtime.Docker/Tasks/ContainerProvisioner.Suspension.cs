// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core.Internal;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Egress;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Guest;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker;

/// <content>Stopping a sandbox's container, and starting it again for a later task.</content>
internal sealed partial class ContainerProvisioner
{
    public static TaskControllerException FilesGone() =>
        new("its container was removed, for example by a prune, so its files are gone") { Reason = StatusReason.DataGone };

    /// <summary>Rejects a new container that could never be resumed, before it has files to lose.</summary>
    public async Task RequireResumableAsync(CancellationToken stop)
    {
        if (await Container.FindAsync(stop) is { } found && await FindRestartProblemAsync(found, isFinal: false, stop) is { } problem)
        {
            throw new TaskControllerException($"the image can't be used with SuspendWhenIdle: {problem}");
        }
    }

    /// <summary>Gets the mount points in the root directory, which <see cref="RestartCheck"/> skips.</summary>
    public async Task<string[]> GetTopLevelMountsAsync(CancellationToken stop)
    {
        ContainerInspectResponse container = await Container.FindAsync(stop) ?? throw FilesGone();
        IEnumerable<string> paths = (container.Mounts ?? []).Select(static mount => mount.Destination.TrimEnd('/'));
        return [.. paths.Where(static path => path.LastIndexOf('/') == 0)];
    }

    /// <summary>Lists the secrets that the container's guest must write each time it starts.</summary>
    public async Task<DependencyFile[]> ListFilesInMemoryAsync(CancellationToken stop) =>
        services.Files.IsNeeded(_task) ? [.. (await PlanAsync(stop)).Files.Where(static file => file.MemoryPath is not null)] : [];

    /// <summary>Starts the existing container with a new guest. Never creates one.</summary>
    /// <returns>The container's state before the start.</returns>
    public Task<ContainerInspectResponse> ResumeAsync(CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                ContainerInspectResponse? found = await Container.FindReadableAsync(stop);
                if (ContainerExitStatus.IsRemoved(found))
                {
                    throw FilesGone();
                }

                // An earlier attempt or someone else has started it.
                if (found!.State is { Running: true })
                {
                    await Container.KillAsync(stop);
                }

                await RequireSafeAsync(found, stop);
                _copiesFiles = found.Config?.Labels?.ContainsKey(ContainerLabels.CopiedFiles) == true;
                await PutFilesAsync(stop);
                await PrepareRestartAsync(found, stop);
                await services.Egress.EnforceAsync(_task, dependencies, stop);
                await RestartAsync(stop);
                return found;
            },
            cancellationToken
        );

    /// <summary>Starts a stopped container with the current guest. Its secrets are empty, and the guest is never told to run a program.</summary>
    public Task StartForMaintenanceAsync(ContainerInspectResponse container, CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                if (await GVisorWorkspaces.DiscardsFilesAsync(container, services, stop))
                {
                    throw GVisorWorkspaces.Discarded();
                }

                await RequireSafeAsync(container, stop);
                services.Files.WritePlaceholders(container, _task);
                await PrepareRestartAsync(container, stop);

                // Not cancelable, because the container could then start after it was stopped, or under the next task.
                await RestartAsync(CancellationToken.None);
            },
            cancellationToken
        );

    /// <summary>Deletes the secrets of a container that was killed, and checks it early to speed up its resume.</summary>
    /// <returns>Whether the container still exists.</returns>
    public Task<bool> FinishSuspensionAsync(CancellationToken cancellationToken) =>
        CallAsync(
            async stop =>
            {
                DeleteSecrets();
                ContainerInspectResponse? stopped = await Container.FindAsync(stop);
                if (ContainerExitStatus.IsRemoved(stopped))
                {
                    return false;
                }

                // A resume repeats the check unless it has passed.
                await FindRestartProblemAsync(stopped!, isFinal: false, stop);
                return true;
            },
            cancellationToken
        );

    public void DeleteSecrets() => services.Files.Delete(_task.NodeId, _task.Id);

    public async Task RequireSafeAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        if (await FindRestartProblemAsync(container, isFinal: true, stop) is { } problem)
        {
            throw new TaskControllerException($"it is not safe to start: {problem}");
        }
    }

    private Task RestartAsync(CancellationToken stop)
    {
        services.RestartCheck.Forget(_task.Id);
        Container.ForgetExit();
        return Container.StartAsync(stop);
    }

    private Task<string?> FindRestartProblemAsync(ContainerInspectResponse container, bool isFinal, CancellationToken stop) =>
        services.RestartCheck.FindProblemAsync(_task.Id, container, isFinal, stop);

    private async Task PrepareRestartAsync(ContainerInspectResponse container, CancellationToken stop)
    {
        await services.Guest.UpgradeAsync(services, container, _task.NodeId, stop);

        // A stopped container doesn't protect its network from a prune, and stays bound to the old network's ID.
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
    }
}

// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Guest;
using Swarm.Runtime.Docker.Engine;
using Swarm.Runtime.Docker.Exec;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>Opens the standard streams of a container's guest.</summary>
internal static class GuestStreams
{
    public static async Task<IGuestStreams> AttachAsync(
        EngineAccess access,
        string id,
        bool isReturning,
        CancellationToken cancellationToken
    )
    {
        ExecConnection attached = await ExecConnection.AttachAsync(access, id, "stdin=1&stdout=1&stderr=1", cancellationToken);
        if (!isReturning || !access.IsPodman)
        {
            return attached;
        }

        // Podman closes the guest's input for good when a client detaches. Make sure that it has, and give the guest another.
        attached.Dispose();
        var lend = new ContainerExecCreateParameters
        {
            AttachStdin = true,
            AttachStdout = true,
            AttachStderr = true,
            Cmd = [GuestProtocol.Executable, GuestProtocol.Lend],
            WorkingDir = "/",
            DetachKeys = ExecProcess.UnusedKeys,
        };
        ContainerExecCreateResponse created = await access.CallAsync<ContainerExecCreateResponse>(
            (client, token) => client.Exec.CreateContainerExecAsync(id, lend, token),
            cancellationToken
        );
        return await ExecConnection.OpenAsync(access, created.ID, terminal: null, cancellationToken);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Docker.DotNet.Models;
using Swarm.Core;
using Swarm.Guest;
using Swarm.Runtime.Docker.Containers;
using Swarm.Runtime.Docker.Secrets;

namespace Swarm.Runtime.Docker.Guest;

/// <content>Secrets that the engine can't mount. The guest keeps them in memory, where a copy would be on the engine's disk.</content>
internal sealed partial class GuestTaskController
{
    private const int MaxSecretPartBytes = 256 * 1024;

    private async Task MountSecretsInMemoryAsync(CreateContainerParameters create, CancellationToken stop)
    {
        if (create.Labels?.ContainsKey(ContainerLabels.CopiedFiles) == true)
        {
            CopiedFiles.ReplaceVolume(await _provisioner.ListFilesInMemoryAsync(stop), create.HostConfig!.Mounts ?? []);
        }
    }

    private async Task WriteSecretsAsync(CancellationToken stop)
    {
        try
        {
            foreach (DependencyFile file in await _provisioner.ListFilesInMemoryAsync(stop))
            {
                for (int at = 0; at == 0 || at < file.Data.Length; at += MaxSecretPartBytes)
                {
                    ReadOnlyMemory<byte> data = file.Data.Memory[at..Math.Min(at + MaxSecretPartBytes, file.Data.Length)];
                    var part = new SecretPart(file.MemoryPath!, file.User, file.Group, (long)file.Mode, at, data);
                    await _guest.CallAsync(Operation.WriteSecret, part.Write(), stop);
                }
            }
        }
        catch (SwarmException e) when (e.Code == SwarmErrorCode.Unimplemented)
        {
            // The container is older than this operation, and has copies.
        }
    }
}

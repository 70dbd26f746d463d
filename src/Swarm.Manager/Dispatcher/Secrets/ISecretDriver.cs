// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Gets the data of secrets from another program, for example from a vault. The leader calls it once for each task.</summary>
public interface ISecretDriver
{
    /// <summary>Gets the data of a secret for one task. Must not block the calling thread.</summary>
    /// <param name="secret">The spec of the secret. It contains the name, the labels and the name of the driver. Do not change it.</param>
    /// <param name="task">The task that needs the secret. Do not change it.</param>
    /// <param name="cancellationToken">Cancelled when the time for the call has ended, or when the manager stops.</param>
    /// <returns>The data: at least 1 byte, and less than 500 KiB.</returns>
    /// <exception cref="Exception">The driver cannot provide the secret. The message becomes the error of the task.</exception>
    Task<ReadOnlyMemory<byte>> GetSecretAsync(SecretSpec secret, ClusterTask task, CancellationToken cancellationToken);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>
/// Retrieves secret values from an external source, such as a vault. The manager serving a task's node calls the driver separately for each
/// task.
/// </summary>
public interface ISecretDriver
{
    /// <summary>Gets a secret's value for a task. Must not block the calling thread.</summary>
    /// <param name="secret">The secret spec, including its name, labels and driver name. Do not modify it.</param>
    /// <param name="task">The task that needs the secret. Do not modify it.</param>
    /// <param name="cancellationToken">Canceled when the call times out or the manager stops.</param>
    /// <returns>The secret value, which must be non-empty and smaller than 500 KiB.</returns>
    /// <exception cref="Exception">The driver cannot provide the secret. The message is reported as the task's error.</exception>
    Task<ReadOnlyMemory<byte>> GetSecretAsync(SecretSpec secret, ClusterTask task, CancellationToken cancellationToken);
}

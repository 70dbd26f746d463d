// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options for the control API.</summary>
internal sealed class ControlServiceOptions
{
    /// <summary>
    /// Gets or sets the maximum size of a List response, in bytes. Larger responses fail with
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>, and the caller can split the request by ID prefix. Must be at least 64 KiB. The
    /// default is 4 MiB, matching the gRPC client default.
    /// </summary>
    public int MaxResponseBytes { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>Gets or sets the features whose rules apply to requests. Defaults to all built-in features.</summary>
    public IReadOnlyList<ManagerFeature> Features { get; set; } = SwarmManager.DefaultFeatures;

    /// <summary>Gets or sets the count of admitted tasks, which is shared with the manager's controllers.</summary>
    public TaskCapacity Capacity { get; set; } = new();

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    public void Validate()
    {
        const int MinBytes = 64 * 1024;
        if (MaxResponseBytes < MinBytes)
        {
            throw new ArgumentException($"{nameof(MaxResponseBytes)} must be at least {MinBytes}, but it is {MaxResponseBytes}.");
        }
    }
}

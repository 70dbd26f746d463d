// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Options of the control API.</summary>
internal sealed class ControlServiceOptions
{
    /// <summary>
    /// The maximum size of a response to a List call, in bytes. A larger response fails with
    /// <see cref="SwarmErrorCode.ResourceExhausted"/>. The caller can then request smaller parts with id prefixes. Minimum: 64 KiB.
    /// Default: 4 MiB, which is the default limit of gRPC clients.
    /// </summary>
    public int MaxResponseBytes { get; set; } = SwarmDefaults.MaxMessageSize;

    /// <summary>The features whose rules apply to the requests. Default: all.</summary>
    public IReadOnlyList<ManagerFeature> Features { get; set; } = SwarmManager.DefaultFeatures;

    /// <summary>Checks the values.</summary>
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

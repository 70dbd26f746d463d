// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Client;

/// <summary>Options for waiting for a service.</summary>
public sealed class ServiceWaitOptions
{
    /// <summary>
    /// Gets or sets the timeout. After it, the wait fails with <c>DeadlineExceeded</c>. Must be greater than 0. Default: 5 minutes.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets how long the service must stay converged without interruption. Default: 0.</summary>
    public TimeSpan StableFor { get; set; } = TimeSpan.Zero;

    /// <summary>
    /// Gets or sets whether the wait succeeds if an earlier update was rolled back, and all tasks run with the current spec. Use it if you have
    /// not changed the service. Default: false, so the rollback is an error.
    /// </summary>
    public bool AcceptsRollback { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (Timeout <= TimeSpan.Zero || StableFor < TimeSpan.Zero)
        {
            throw new ArgumentException($"Timeout ({Timeout}) must be greater than 0, and StableFor ({StableFor}) must not be negative.");
        }
    }

    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ServiceWaitOptions Copy() => (ServiceWaitOptions)MemberwiseClone();
}

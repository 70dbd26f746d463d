// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Client;

/// <summary>Options for waiting for a service.</summary>
public sealed class ServiceWaitOptions
{
    /// <summary>Gets or sets how long to wait before failing with <c>DeadlineExceeded</c>. Must be positive. Default: 5 minutes.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets how long the service must stay converged without interruption. Default: 0.</summary>
    public TimeSpan StableFor { get; set; } = TimeSpan.Zero;

    /// <summary>
    /// Gets or sets whether the wait succeeds after an earlier rollback, once all tasks are running the current spec. Set this when you
    /// have not updated the service yourself. Default: false, which treats a rollback as an error.
    /// </summary>
    public bool AllowRollback { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (Timeout <= TimeSpan.Zero || StableFor < TimeSpan.Zero)
        {
            throw new ArgumentException($"Timeout ({Timeout}) must be greater than 0, and StableFor ({StableFor}) must not be negative.");
        }
    }

    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public ServiceWaitOptions Copy() => (ServiceWaitOptions)MemberwiseClone();
}

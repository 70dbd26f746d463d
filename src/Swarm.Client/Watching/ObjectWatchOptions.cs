// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for watching objects.</summary>
public sealed class ObjectWatchOptions
{
    /// <summary>
    /// Gets or sets whether the watch first reports all objects that already exist. If false, the caller misses objects that were created
    /// just before the watch started. Default: true.
    /// </summary>
    public bool IncludeExisting { get; set; } = true;

    /// <summary>
    /// Gets or sets how long the watch tries to reconnect to a manager before failing with the last error. Must be positive. Default: 5
    /// minutes.
    /// </summary>
    public TimeSpan ReconnectTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets a callback that runs once after all existing objects have been reported, even if there are none. Until then, the
    /// caller's view is incomplete. Default: null.
    /// </summary>
    public Action? ExistingReported { get; set; }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range.</exception>
    internal void Validate()
    {
        if (ReconnectTimeout <= TimeSpan.Zero)
        {
            throw new ArgumentException($"ReconnectTimeout ({ReconnectTimeout}) must be greater than 0.");
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="DrainOperations.RunAsync"/> and its preview.</summary>
public sealed class DrainOptions
{
    /// <summary>Gets or sets when the remaining tasks are stopped. See <see cref="DrainOperations.StartAsync"/>.</summary>
    public TimeSpan? Deadline { get; set; }

    /// <summary>
    /// Gets or sets whether to move the local volumes of services and sandboxes to other nodes. Each service is down while its volumes are
    /// copied. Default: false, so a service waits for the node that has its data.
    /// </summary>
    public bool MoveData { get; set; }

    /// <summary>Gets or sets the receiver of a sentence about each step.</summary>
    public IProgress<string>? Progress { get; set; }

    /// <summary>Gets or sets the receiver of reports about the volume that is moving, which arrive a few times a second.</summary>
    public IProgress<DataProgress>? MoveProgress { get; set; }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for a call that copies a local volume.</summary>
public sealed class LocalVolumeOptions
{
    /// <summary>
    /// Gets or sets the name or ID of the volume's node. It is needed only if several nodes have a volume with that name, or to choose
    /// where a new volume is created.
    /// </summary>
    public string? Node { get; set; }

    /// <summary>Gets or sets the receiver of progress reports, which arrive a few times a second.</summary>
    public IProgress<DataProgress>? Progress { get; set; }
}

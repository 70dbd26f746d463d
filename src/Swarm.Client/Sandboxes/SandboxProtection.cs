// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>What a sandbox's files would survive. Immutable.</summary>
/// <param name="Level">How safe they are.</param>
/// <param name="Message">Explains any level other than <see cref="ProtectionLevel.Replicated"/>.</param>
/// <param name="Snapshot">
/// Its latest snapshot that can be read, with only the holders that are up, or null. Below <see cref="ProtectionLevel.Local"/>, it may be
/// old.
/// </param>
public sealed record SandboxProtection(ProtectionLevel Level, string Message, DataSnapshot? Snapshot);

/// <summary>How safe a volume is, or a sandbox's files, image and named volumes.</summary>
/// <remarks>A sandbox's level is that of the least protected of the three.</remarks>
public enum ProtectionLevel
{
    /// <summary>Its latest changes have no snapshot, for example because it is running.</summary>
    None,

    /// <summary>It has stopped, and a snapshot is being taken.</summary>
    Saving,

    /// <summary>One node has a snapshot, so it survives a prune.</summary>
    Local,

    /// <summary>Two nodes have a snapshot, so it survives the loss of a machine.</summary>
    Replicated,
}

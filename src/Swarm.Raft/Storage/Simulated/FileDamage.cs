// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>The ways in which <see cref="SimulatedDisk.Damage"/> changes a file.</summary>
public enum FileDamage
{
    /// <summary>The file ends earlier.</summary>
    Shortened,

    /// <summary>The file no longer exists.</summary>
    Deleted,

    /// <summary>One block of 512 or 4,096 bytes contains only zeros.</summary>
    ZeroedBlock,

    /// <summary>One bit has the other value.</summary>
    FlippedBit,

    /// <summary>The file has its content of an earlier time, or is missing if it did not exist then.</summary>
    OlderVersion,
}

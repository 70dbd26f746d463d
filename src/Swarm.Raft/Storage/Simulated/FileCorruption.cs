// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Specifies how <see cref="SimulatedDisk.Corrupt"/> corrupts a file.</summary>
public enum FileCorruption
{
    /// <summary>The file is truncated.</summary>
    Truncated,

    /// <summary>The file is deleted.</summary>
    Deleted,

    /// <summary>A block of 512 or 4,096 bytes is zeroed.</summary>
    ZeroedBlock,

    /// <summary>A single bit is flipped.</summary>
    FlippedBit,

    /// <summary>The file is rolled back to an earlier version, or deleted if it did not exist then.</summary>
    OlderVersion,
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>The reason that a member cannot start from a data directory.</summary>
public enum LogProblem
{
    /// <summary>A durable record is corrupt, or a file is missing. The log can be repaired from the other members.</summary>
    Corrupt,

    /// <summary>The directory belongs to another member or to another group.</summary>
    OtherMember,

    /// <summary>A file has a format version that this application does not support.</summary>
    UnsupportedVersion,

    /// <summary>The directory contains no log. Only <see cref="RaftDisk.Inspect"/> reports this.</summary>
    NoLog,
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The type of a log entry. The values match <c>raftpb</c>.</summary>
public enum EntryType : byte
{
    /// <summary>Application data, or the empty entry that starts a leader's term.</summary>
    Normal = 0,

    /// <summary>A <see cref="ConfChange"/>, which affects a single member.</summary>
    ConfChange = 1,

    /// <summary>A <see cref="ConfChangeV2"/>, which can affect several members atomically.</summary>
    ConfChangeV2 = 2,
}

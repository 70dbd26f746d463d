// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The way in which the leader sends entries to a member.</summary>
internal enum ProgressState : byte
{
    /// <summary>The leader does not know which entries match. It sends one message and waits for the response.</summary>
    Probe,

    /// <summary>The leader knows which entries match. It sends messages without waiting, up to the limits for messages in flight.</summary>
    Replicate,

    /// <summary>The log no longer has the entries that the member needs. The leader sends nothing until the snapshot has arrived.</summary>
    Snapshot,
}

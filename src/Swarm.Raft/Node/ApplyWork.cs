// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>One item of work for the apply queue. Exactly one of its parts is set.</summary>
internal readonly struct ApplyWork
{
    /// <summary>Entries to apply.</summary>
    internal ReadOnlyMemory<LogEntry> Entries { get; init; }

    /// <summary>A snapshot that replaces the state of the program.</summary>
    internal SnapshotMetadata? Restore { get; init; }

    /// <summary>Proposals that were appended to the log. They complete when their entries are applied.</summary>
    internal List<PendingProposal>? Proposed { get; init; }

    /// <summary>Reads that complete when <see cref="Index"/> is applied.</summary>
    internal List<TaskCompletionSource>? Reads { get; init; }

    internal ulong Index { get; init; }

    /// <summary>The new leader and role, and their term.</summary>
    internal (SoftState State, ulong Term)? Leadership { get; init; }

    /// <summary>Proposals of earlier terms that are still waiting must fail: this member may not learn their outcome soon.</summary>
    internal ulong FailBefore { get; init; }

    /// <summary>Requests a snapshot even if none is due.</summary>
    internal bool SnapshotNow { get; init; }

    /// <summary>The snapshot in progress is complete.</summary>
    internal bool SnapshotDone { get; init; }
}

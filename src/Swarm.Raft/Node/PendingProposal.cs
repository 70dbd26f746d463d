// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>A proposal that has no result yet.</summary>
internal abstract class PendingProposal(ReadOnlyMemory<byte> data, EntryType type)
{
    internal ReadOnlyMemory<byte> Data { get; } = data;

    internal EntryType Type { get; } = type;

    /// <summary>The term in which the entry must be appended at <see cref="RequiredIndex"/>, or 0 if any position will do.</summary>
    internal ulong RequiredTerm { get; init; }

    internal ulong RequiredIndex { get; init; }

    /// <summary>Whether the other members must be notified of the commit immediately.</summary>
    internal bool IsUrgent { get; init; } = true;

    /// <summary>The term of the entry appended at <see cref="Index"/>.</summary>
    internal ulong Term { get; set; }

    internal ulong Index { get; set; }

    /// <summary>The timestamp of the proposal, or null if metrics are not being collected.</summary>
    internal long? StartedAt { get; set; }

    internal abstract void Applied(object? result);

    internal abstract void Rejected(RaftErrorCode code, ulong leader);
}

/// <summary>A proposal whose caller awaits the result.</summary>
internal sealed class AwaitedProposal(RaftNode node, ReadOnlyMemory<byte> data, EntryType type) : PendingProposal(data, type)
{
    private readonly TaskCompletionSource<object?> _done = new(TaskCreationOptions.RunContinuationsAsynchronously);

    internal Task<object?> Done => _done.Task;

    internal override void Applied(object? result) => _done.TrySetResult(result);

    internal override void Rejected(RaftErrorCode code, ulong leader) => _done.TrySetException(node.CreateError(code, leader));
}

/// <summary>A proposal that reports only failure, because its caller observes applied entries directly.</summary>
internal sealed class ReportedProposal(ReadOnlyMemory<byte> data, EntryType type, Action<RaftErrorCode> rejected)
    : PendingProposal(data, type)
{
    internal override void Applied(object? result)
    {
        // The caller already saw the applied entry.
    }

    internal override void Rejected(RaftErrorCode code, ulong leader) => rejected(code);
}

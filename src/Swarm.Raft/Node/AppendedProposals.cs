// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>Tracks proposals that are in the local log and waiting to be applied. Used only on the apply queue.</summary>
internal sealed class AppendedProposals(RaftNode node)
{
    private readonly List<PendingProposal> _proposed = [];

    // Proposals before this position have completed.
    private int _first;

    /// <summary>Adds proposals, which must be in index order.</summary>
    internal void Add(List<PendingProposal> proposed)
    {
        // Another leader truncated the old entries at these indexes, but a member that still has them could be elected and commit them.
        // Their outcome is unknown until something commits at those indexes (paper §5.4.2, figure 8).
        int end = _proposed.Count;
        while (end > _first && _proposed[end - 1].Index >= proposed[0].Index)
        {
            node.Inbox.Reject(_proposed[--end], RaftErrorCode.OutcomeUnknown);
        }

        _proposed.RemoveRange(end, _proposed.Count - end);
        _proposed.AddRange(proposed);
    }

    /// <summary>Completes the proposals up to an applied entry.</summary>
    internal void Complete(in LogEntry entry, object? result)
    {
        while (_first < _proposed.Count && _proposed[_first].Index <= entry.Index)
        {
            PendingProposal proposal = _proposed[_first];
            _proposed[_first++] = null!;
            if (proposal.Index == entry.Index && proposal.Term == entry.Term)
            {
                node.Inbox.Completed(1);
                if (proposal.StartedAt is { } started)
                {
                    node.RecordTime(RaftMeter.CommitDuration, started);
                }

                proposal.Applied(result);
            }
            else
            {
                // Another leader's entry was committed at this index.
                node.Inbox.Reject(proposal, RaftErrorCode.NotLeader);
            }
        }

        if (_first == _proposed.Count || _first > 1024)
        {
            _proposed.RemoveRange(0, _first);
            _first = 0;
        }
    }

    internal void FailBeforeTerm(ulong term)
    {
        int kept = _first;
        for (int i = _first; i < _proposed.Count; i++)
        {
            if (_proposed[i].Term < term)
            {
                node.Inbox.Reject(_proposed[i], RaftErrorCode.OutcomeUnknown);
            }
            else
            {
                _proposed[kept++] = _proposed[i];
            }
        }

        _proposed.RemoveRange(kept, _proposed.Count - kept);
    }

    internal void RejectUpTo(ulong index, RaftErrorCode code)
    {
        while (_first < _proposed.Count && _proposed[_first].Index <= index)
        {
            node.Inbox.Reject(_proposed[_first], code);
            _proposed[_first++] = null!;
        }
    }
}

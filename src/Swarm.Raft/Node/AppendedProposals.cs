// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>The proposals that are in the log of this member, and wait until their entries are applied. Only the apply queue uses this class.</summary>
internal sealed class AppendedProposals(RaftNode node)
{
    private readonly List<PendingProposal> _proposed = [];

    // The proposals before this position have their results.
    private int _first;

    /// <summary>Adds proposals in the order of their indexes.</summary>
    internal void Add(List<PendingProposal> proposed)
    {
        // Another leader truncated the old entries at these positions. A member that still has them can win an election and commit them. An
        // old entry is lost for certain only when another entry is committed at its position (paper §5.4.2, figure 8).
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
                // The entry of another leader has this position.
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

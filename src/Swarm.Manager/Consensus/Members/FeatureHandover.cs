// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Raft;

namespace Swarm.Manager;

/// <summary>
/// Transfers leadership to a manager that has all of the leader's features and more, because a feature works only while the leader has it.
/// Each transfer gains a feature and loses none, so leadership cannot circle. Runs in the caller's mailbox.
/// </summary>
internal sealed class FeatureHandover(ManagerConsensus consensus, ManagerMembership membership, Mailbox mailbox, ILogger logger)
{
    // Each attempt pauses writes, and a successor with a slow disk hands leadership back.
    private static readonly TimeSpan MinInterval = TimeSpan.FromMinutes(1);

    private long? _lastAttempt;

    /// <summary>Starts a transfer if there is a better leader.</summary>
    /// <param name="status">The status of this manager, which is the leader.</param>
    public void Check(RaftStatus status)
    {
        PeerFeatures features = consensus.Transport.Features;
        if (!features.IsAnyRicher || (_lastAttempt is { } last && mailbox.Time.GetElapsedTime(last) < MinInterval))
        {
            return;
        }

        features.Retain(consensus.Members.All.Select(static m => m.NodeId));
        if (membership.FindReadySuccessor(status, features.IsRicher) is { } successor)
        {
            _lastAttempt = mailbox.Time.GetTimestamp();
            ConsensusLog.LeadershipHandedOver(logger, successor.NodeId);
            mailbox.Observe(TransferAsync(successor.Id));
        }
    }

    private async Task TransferAsync(ulong successor)
    {
        try
        {
            await membership.TransferLeadershipToAsync(successor);
        }
        catch (SwarmException)
        {
            // This manager has stopped, or has lost its leadership in the meantime.
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Logs a warning when the cluster has no leader because too few managers are reachable. Must be called from a single mailbox.
/// </summary>
internal sealed class QuorumMonitor(ManagerConsensus consensus, StoreWriter writer, Mailbox mailbox, ILogger logger)
{
    // Long enough that a normal election does not trigger a warning.
    private const int ElectionTimeouts = 3;

    private static readonly TimeSpan RemovalTime = TimeSpan.FromSeconds(20);
    private readonly MonotonicClock _clock = new(mailbox.Time);
    private DateTimeOffset? _since;
    private volatile string _advice = "";
    private IReadOnlyList<ulong> _unreachable = [];
    private bool _isChecking;
    private bool _isStopped;

    /// <summary>Gets recovery advice naming the missing managers, or an empty string if no quorum loss has been detected.</summary>
    public string Advice => _advice;

    /// <summary>Returns whether the last check failed to reach a member. Always false while there is a leader.</summary>
    public bool IsUnreachable(ulong raftId) => _unreachable.Contains(raftId);

    /// <summary>Suppresses the warning from any check in progress, since a stopping manager cannot reach its peers.</summary>
    public void Stop() => _isStopped = true;

    /// <summary>Tracks whether there is a leader, and probes the members once there has been none for a while.</summary>
    /// <param name="hasLeader">True if this manager is the leader or knows which manager is.</param>
    public void Check(bool hasLeader) => mailbox.Observe(CheckAsync(hasLeader));

    private async Task CheckAsync(bool hasLeader)
    {
        DateTimeOffset now = _clock.Now;
        if (hasLeader)
        {
            if (_advice.Length > 0)
            {
                TimeSpan withoutLeader = TimeSpan.FromSeconds(Math.Ceiling((now - _since!.Value).TotalSeconds));
                ConsensusLog.QuorumRestored(logger, GoDuration.Describe(withoutLeader));
            }

            _since = null;
            _advice = "";
            _unreachable = [];
            return;
        }

        DateTimeOffset since = _since ??= now;
        if (_isChecking || now - since < ElectionTimeouts * consensus.Node.ElectionTimeout)
        {
            return;
        }

        _isChecking = true;
        IReadOnlyList<ulong> learners = consensus.Node.Members.Learners;
        RaftMember[] members = [.. consensus.Members.All.Where(m => !learners.Contains(m.RaftId))];
        Task<bool>[] checks = [.. members.Select(m => m.RaftId == consensus.RaftId ? Task.FromResult(true) : IsReachableAsync(m))];
        var unreachable = new List<RaftMember>();
        var repairing = new List<RaftMember>();
        foreach ((RaftMember member, Task<bool> check) in members.Zip(checks))
        {
            // A removed manager also sees no leader, but the peers rejecting it are running. Count them as reachable for a grace period: if
            // they form a quorum, this manager is about to stop.
            if (!await check && !(consensus.Members.HasReportedRemoval(member.RaftId) && now - since < RemovalTime))
            {
                unreachable.Add(member);
            }
            else if (await IsRepairingAsync(member))
            {
                repairing.Add(member);
            }
        }

        _isChecking = false;
        int reachable = members.Length - unreachable.Count - repairing.Count;
        int needed = (members.Length / 2) + 1;
        string advice = GetAdvice(members.Length, unreachable, repairing);
        _unreachable = _since == since ? [.. unreachable.Select(static m => m.RaftId)] : _unreachable;
        if (!_isStopped && _since == since && reachable < needed && _advice != advice)
        {
            _advice = advice;
            ConsensusLog.QuorumLost(logger, reachable, members.Length, needed, mailbox.Time.GetUtcNow() - (_clock.Now - since), advice);
        }
    }

    private string GetAdvice(int managers, List<RaftMember> unreachable, List<RaftMember> repairing)
    {
        string advice = "";
        if (repairing.Count > 0)
        {
            advice =
                $"The log of {string.Join(", ", repairing.Select(GetName))} is corrupt, and only a quorum of the other managers can "
                + "repair it. ";
        }

        // A fully isolated manager cannot tell whether the fault is local or remote.
        string missing = string.Join(", ", unreachable.Select(GetName));
        if (managers > 2 && unreachable.Count == managers - 1)
        {
            advice +=
                $"This manager cannot reach any other manager: {missing}. If they are running, they may have a leader: "
                + "restore this machine's network connectivity. Otherwise, start them. ";
        }
        else if (unreachable.Count > 0)
        {
            advice += $"Start these managers or restore their network connectivity: {missing}. ";
        }

        return advice + ManagerConsensus.HowToRecover;
    }

    private async Task<bool> IsRepairingAsync(RaftMember member) =>
        member.RaftId == consensus.RaftId
            ? consensus.Node.IsRepairing
            : consensus.Members.Find(member.RaftId) is { Kind: RaftPeerKind.Native } peer
                && await new ManagerProbe(consensus.Connector, mailbox.Time).IsRepairingAsync(member.NodeId, peer.Address);

    // Verify the node ID too, since a new host may have taken over a lost manager's address.
    private async Task<bool> IsReachableAsync(RaftMember member) =>
        await consensus.Transport.IsHealthyAsync(member.RaftId)
        && consensus.Members.Find(member.RaftId) is { } peer
        && await new ManagerProbe(consensus.Connector, mailbox.Time).RespondsAsync(member.NodeId, peer.Address, CancellationToken.None);

    private string GetName(RaftMember member) =>
        $"{(writer.Committed.Get<Node>(member.NodeId)?.Description?.Hostname is { Length: > 0 } name ? name : member.NodeId)} ({member.Addr})";
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>
/// Routes calls around a partial partition. While this manager cannot reach the leader, it looks for another manager that can (Alfatafta et
/// al., "Toward a Generic Fault Tolerance Technique for Partial Network Partitioning", OSDI 2020). Belongs to one mailbox.
/// </summary>
internal sealed class DetourMonitor(ManagerConsensus consensus, LeaderForwarding forwarding, Mailbox mailbox, ILogger logger)
{
    // A manager that has just started also takes a short detour, until the leader reconnects.
    private static readonly TimeSpan WarningDelay = TimeSpan.FromSeconds(3);

    private long? _unloggedSince;
    private volatile string _problem = "";
    private bool _isChecking;

    /// <summary>Gets a description of the broken path while a detour is active; otherwise, an empty string. Thread-safe.</summary>
    public string Problem => forwarding.Detour is null ? "" : _problem;

    /// <summary>Starts or ends the detour. Call it about once a second. It sends nothing while the leader is reachable.</summary>
    public void Check() => mailbox.Observe(CheckAsync());

    private bool IsCutOff()
    {
        ulong leader = consensus.Node.Leader;

        // At the start of an election, the others may still name the lost leader. An existing detour is kept, however:
        // over a one-way link the leader comes and goes, and the probes end a detour that no longer works.
        return leader == 0
            ? forwarding.Detour is not null || mailbox.Time.GetUtcNow() - forwarding.NoLeaderSince >= consensus.Node.ElectionTimeout
            : consensus.Transport.IsUnreachable(leader);
    }

    private async Task CheckAsync()
    {
        if (!IsCutOff())
        {
            forwarding.Detour = null;
            return;
        }

        if (Problem.Length > 0 && _unloggedSince is { } since && mailbox.Time.GetElapsedTime(since) >= WarningDelay)
        {
            _unloggedSince = null;
            ConsensusLog.LeaderUnreachable(logger, _problem);
        }

        if (_isChecking)
        {
            return;
        }

        // The probes run concurrently, and include the leader so that we notice when the direct path is back.
        _isChecking = true;
        Task[] probes = [.. consensus.Members.All.Select(member => ProbeAsync(member.RaftId))];
        foreach (Task probe in probes)
        {
            await probe;
        }

        _isChecking = false;
    }

    private async Task ProbeAsync(ulong id)
    {
        if (consensus.Members.Find(id) is not { } member)
        {
            return;
        }

        var peer = new ManagerPeer(member.NodeId, member.Address);
        ProbeResponse? response = await consensus.Transport.ProbeAsync(id);
        if (response is null || response.Leader == consensus.RaftId || consensus.Members.Find(response.Leader) is not { } leader)
        {
            if (forwarding.Detour?.NodeId == peer.NodeId)
            {
                forwarding.Detour = null;
            }
        }
        else if (IsCutOff() && !consensus.Members.All.Any(other => new ManagerPeer(other.NodeId, other.Addr) == forwarding.Detour))
        {
            string path =
                leader.Id == id
                    ? $"the leader at {leader.Address} cannot connect to this manager, although the other direction works"
                    : $"this manager cannot reach the leader at {leader.Address}, so its calls go through {peer.Address}";
            _problem =
                $"{path}. This host can still run work and make calls, but does not count toward the quorum. "
                + "Check the firewall and the MTU between the two machines";
            forwarding.Detour = peer;
            _unloggedSince = mailbox.Time.GetTimestamp();
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Decides where a suspect can run: a job whose host was lost, so that it may end the next one, too. It must neither take another
/// job with it for good, nor the quorum. Valid for one plan. Not thread-safe.
/// </summary>
internal sealed class SuspectPlacement
{
    private const int MinManagersForALoss = 3;

    private readonly IStoreReader _state;
    private readonly IReadOnlyList<ManagerMember> _members;
    private readonly HashSet<HostIndex> _withSuspects;
    private readonly HashSet<HostIndex> _isolated;
    private readonly string[] _present;
    private readonly bool _isEphemeral;
    private readonly bool _hasOtherNodes;

    public SuspectPlacement(WorkIndex work, IReadOnlyCollection<HostIndex> hosts, IStoreReader state, IReadOnlyList<ManagerMember> members)
    {
        _state = state;
        _members = members;
        _withSuspects = [.. hosts.Where(static host => host.RunningSuspects > 0)];
        _isolated = [.. hosts.Where(static host => host.IsolatedSuspects > 0)];
        _present = [.. members.Where(member => IsPresent(member, hosts)).Select(static member => member.NodeId)];
        _isEphemeral = members.Any(member => state.Get<Node>(member.NodeId)?.IsEphemeral() == true);
        _hasOtherNodes = hosts.Where(host => host.HasCode(work)).DistinctBy(static host => host.Lease.NodeId).Skip(1).Any();
    }

    /// <summary>Gets why a suspect cannot run on a host.</summary>
    public WaitReason FindObstacle(ClaimEntry suspect, HostIndex host)
    {
        if (suspect.NeedsIsolation ? _withSuspects.Contains(host) : _isolated.Contains(host))
        {
            return WaitReason.OtherSuspect;
        }

        return CanLose(host.Lease.NodeId, suspect) ? WaitReason.None : WaitReason.Quorum;
    }

    public void Add(ClaimEntry suspect, HostIndex host)
    {
        _withSuspects.Add(host);
        if (suspect.NeedsIsolation)
        {
            _isolated.Add(host);
        }
    }

    // The end of a lease shows the loss of a host earlier than the status of its node.
    private bool IsPresent(ManagerMember member, IReadOnlyCollection<HostIndex> hosts) =>
        member is { Reachability: RaftMemberStatus.Types.Reachability.Reachable, IsLearner: false }
        && _state.Get<Node>(member.NodeId) is { } node
        && !HostNode.Of(node).SeemsLost
        && !node.HasAnnouncedStop()
        && hosts.Where(host => host.Lease.NodeId == node.Id).MaxBy(static host => host.Lease.Position) is not { Lease.HasEnded: true };

    private bool CanLose(string nodeId, ClaimEntry suspect)
    {
        // A host with a lasting directory returns, and most hosts die for other reasons.
        bool isWorker = _state.Get<Node>(nodeId) is { Role: NodeRole.Worker, Spec.DesiredRole: NodeRole.Worker };
        if (isWorker || (!_isEphemeral && !suspect.NeedsIsolation))
        {
            return true;
        }

        IEnumerable<string> remaining = _present.Where(id => id != nodeId);
        if (_isEphemeral)
        {
            remaining = remaining.Except(_withSuspects.Select(static host => host.Lease.NodeId));
        }

        if (remaining.Count() > _members.Count(static member => !member.IsLearner) / 2)
        {
            return true;
        }

        // A complete cluster is the best that can be. But two ephemeral managers wait for a third one, and a single one for its workers.
        return _members.Count < MinManagersForALoss
            && _present.Length == _members.Count
            && (!_isEphemeral || (_members.Count == 1 && !_hasOtherNodes));
    }
}

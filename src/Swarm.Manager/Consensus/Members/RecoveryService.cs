// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that lets an operator recover from quorum loss by making this manager the only member. This type is thread-safe.
/// </summary>
/// <param name="manager">The manager's shared components.</param>
/// <param name="group">Reports whether quorum has been lost.</param>
/// <param name="forceNewCluster">Restarts the manager as the only member, without blocking.</param>
internal sealed class RecoveryService(ManagerContext manager, ManagerGroup group, Action forceNewCluster) : Recovery.RecoveryBase
{
    public override Task<ForceNewClusterResponse> ForceNewCluster(ForceNewClusterRequest request, ServerCallContext context)
    {
        if (group.HasLeader)
        {
            throw new SwarmException(SwarmErrorCode.FailedPrecondition, "the cluster has a leader and does not need recovery");
        }

        if (!manager.Writer.Committed.All<Cluster>().Any())
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "this manager has not received the cluster state yet, so it cannot recover the cluster. Use another manager. "
                    + "If none is left, the state is lost: restart all hosts with empty state directories"
            );
        }

        if (group.QuorumAdvice.Length == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                "this manager has not detected a loss of quorum: the managers may be electing a leader. Try again in 30 seconds"
            );
        }

        IEnumerable<string> others = manager
            .Statuses.Members.Where(member => member.NodeId != manager.NodeId)
            .Select(member => manager.Writer.Committed.Get<Node>(member.NodeId)?.Description?.Hostname ?? member.NodeId);
        var response = new ForceNewClusterResponse { FormerManagers = { others } };
        forceNewCluster();
        return Task.FromResult(response);
    }
}

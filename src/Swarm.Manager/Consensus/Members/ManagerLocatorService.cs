// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that managers use to exchange addresses. It needs no leader, so managers can find each other even after all their
/// addresses have changed. This type is thread-safe.
/// </summary>
/// <param name="members">The members of the Raft group.</param>
/// <param name="raftId">This manager's Raft ID.</param>
/// <param name="address">This manager's advertised address, as HOST:PORT.</param>
internal sealed class ManagerLocatorService(RaftMemberTable members, ulong raftId, string address) : ManagerLocator.ManagerLocatorBase
{
    /// <inheritdoc/>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the address is invalid.</exception>
    public override Task<ExchangeResponse> Exchange(ExchangeRequest request, ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(request);

        // Tell a demoted manager that it was removed, without disclosing the other members.
        if (context.GetCaller().Role == CallerRole.Worker && members.FindByNode(context.GetCaller().NodeId) is null)
        {
            return members.IsRemoved(request.RaftId)
                ? Task.FromResult(CreateResponse(request.RaftId))
                : throw new SwarmException(SwarmErrorCode.PermissionDenied, "the caller is no longer a manager");
        }

        if (request.Addr.Length > 0)
        {
            _ = RpcAddress.Parse(request.Addr);
            string nodeId = context.GetCaller().NodeId;
            if (members.All.FirstOrDefault(m => m.RaftId == request.RaftId) is not { } member)
            {
                members.ReportManager(request.RaftId, nodeId, request.Addr);
            }
            else if (member.NodeId == nodeId)
            {
                members.ReportAddress(request.RaftId, request.Addr);
            }
        }

        ExchangeResponse response = CreateResponse(request.RaftId);
        foreach (RaftMember member in members.All)
        {
            if (member.RaftId != raftId && member.RaftId != request.RaftId && members.Find(member.RaftId) is { Address.Length: > 0 } peer)
            {
                response.Managers.Add(peer.Address);
            }
        }

        return Task.FromResult(response);
    }

    private ExchangeResponse CreateResponse(ulong callerId) =>
        new()
        {
            RaftId = raftId,
            Addr = address,
            Removed = members.IsRemoved(callerId),
            RemovedByQuorum = members.IsRemovedByQuorum(callerId),
        };
}

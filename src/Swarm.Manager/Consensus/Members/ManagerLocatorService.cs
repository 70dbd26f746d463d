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
/// The gRPC service with which managers exchange their addresses. It works without a leader, so managers find each other again after all of
/// them got new addresses. Thread-safe.
/// </summary>
/// <param name="members">The members of the Raft group.</param>
/// <param name="raftId">The Raft id of this manager.</param>
/// <param name="address">The address at which other managers reach this manager, as HOST:PORT.</param>
internal sealed class ManagerLocatorService(RaftMemberTable members, ulong raftId, string address) : ManagerLocator.ManagerLocatorBase
{
    /// <inheritdoc/>
    /// <exception cref="SwarmException"><see cref="SwarmErrorCode.InvalidArgument"/>: the address is invalid.</exception>
    public override Task<ExchangeResponse> Exchange(ExchangeRequest request, ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(request);

        // A demoted manager learns only that it was removed.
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

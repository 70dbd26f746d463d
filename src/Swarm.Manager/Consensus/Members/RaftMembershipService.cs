// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Manager.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Manager;

/// <summary>
/// The gRPC service that managers call to join or leave the Raft group. It runs on the leader; followers forward calls to it. This type is
/// thread-safe.
/// </summary>
/// <param name="membership">Makes the membership changes.</param>
/// <param name="members">The members of the Raft group.</param>
internal sealed class RaftMembershipService(ManagerMembership membership, RaftMemberTable members) : RaftMembership.RaftMembershipBase
{
    /// <inheritdoc/>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.InvalidArgument"/>: the address is invalid. For other errors, see
    /// <see cref="ManagerMembership.AddAsync"/>.
    /// </exception>
    public override async Task<JoinResponse> Join(JoinRequest request, ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(request);

        // Use the original caller's identity, not the forwarding manager's, or two nodes would map to one member.
        ICallerIdentity caller = context.GetCaller();
        RaftMember member = await membership.AddAsync(caller.NodeId, ResolveAnyAddress(request.Addr, caller.RemoteAddress));
        var response = new JoinResponse { RaftId = member.RaftId };
        response.Members.AddRange(members.All);
        response.RemovedMembers.AddRange(members.ToSnapshot().Removed);
        return response;
    }

    /// <inheritdoc/>
    /// <exception cref="SwarmException">
    /// <see cref="SwarmErrorCode.PermissionDenied"/>: the member belongs to a different node. For other errors, see
    /// <see cref="ManagerMembership.RemoveAsync"/>.
    /// </exception>
    public override async Task<LeaveResponse> Leave(LeaveRequest request, ServerCallContext context)
    {
        ArgumentNullException.ThrowIfNull(request);
        ulong id = request.Node?.RaftId ?? 0;
        if (members.Find(id) is { } member && member.NodeId != context.GetCaller().NodeId)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "a manager can remove only itself from the Raft group. To remove another manager, demote it"
            );
        }

        await membership.RemoveAsync(id);
        return new LeaveResponse();
    }

    /// <summary>Replaces a wildcard host such as 0.0.0.0 with the caller's address.</summary>
    private static string ResolveAnyAddress(string address, string callerAddress)
    {
        int colon = address.LastIndexOf(':');
        if (colon <= 0 || !ushort.TryParse(address.AsSpan(colon + 1), out ushort port) || port == 0)
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"'{address}' is not a valid address. Use HOST:PORT, for example 10.0.0.5:4242"
            );
        }

        bool any =
            IPAddress.TryParse(address.AsSpan(0, colon).Trim("[]"), out IPAddress? host)
            && (host.Equals(IPAddress.Any) || host.Equals(IPAddress.IPv6Any));
        return any && IPEndPoint.TryParse(callerAddress, out IPEndPoint? caller)
            ? new IPEndPoint(caller.Address, port).ToString()
            : address;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>A connection to a peer and the context shared by its calls. Used only in the transport's mailbox.</summary>
/// <param name="Transport">The local transport.</param>
/// <param name="Peer">The remote member.</param>
/// <param name="Connection">The connection, which the owner of this record must dispose.</param>
/// <param name="Stop">Canceled when the connection is no longer needed.</param>
internal sealed record GrpcPeerConnection(RaftTransport Transport, RaftPeer Peer, IRpcConnection Connection, CancellationToken Stop)
{
    /// <summary>Gets the connection's call invoker.</summary>
    public CallInvoker Invoker => Connection.Invoker;

    /// <summary>Creates call options with the specified timeout.</summary>
    public CallOptions CreateCallOptions(TimeSpan timeout) =>
        new(deadline: Transport.Mailbox.Time.GetUtcNow().UtcDateTime + timeout, cancellationToken: Stop);

    /// <summary>Checks a call failure for a report that this member was removed, and logs unexpected exceptions.</summary>
    public void OnError(Exception error)
    {
        if (error is RpcException rejected)
        {
            // The peer's Raft service rejects a removed member. If the whole node was removed, its certificate is rejected first.
            Status status = rejected.Status;
            SwarmErrorCode code = RpcErrors.ToErrorCode(status.StatusCode);
            bool withNode = RpcErrors.IsNodeRemovedError(code, status.Detail);
            if (withNode || SwarmKitTexts.IsMemberRemoved(code, status.Detail))
            {
                Transport.Peers.ReportRemoved(Peer.Id, withNode);
            }
        }
        else if (error is not (OperationCanceledException or InvalidOperationException or IOException or SwarmException))
        {
            ConsensusLog.UnexpectedSendError(Transport.Logger, Peer.NodeId, Peer.Address, error);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;

namespace Swarm.Manager;

/// <summary>The connection to one member, with everything that its calls share. Runs in the mailbox of the transport.</summary>
/// <param name="Transport">The transport of this member.</param>
/// <param name="Peer">The other member.</param>
/// <param name="Connection">The connection. The owner of this object disposes it.</param>
/// <param name="Stop">Cancelled when the connection is no longer needed.</param>
internal sealed record GrpcPeerConnection(RaftTransport Transport, RaftPeer Peer, IRpcConnection Connection, CancellationToken Stop)
{
    /// <summary>Makes the calls.</summary>
    public CallInvoker Invoker => Connection.Invoker;

    /// <summary>Creates the options of a call with a timeout.</summary>
    public CallOptions CreateCallOptions(TimeSpan timeout) =>
        new(deadline: Transport.Mailbox.Time.GetUtcNow().UtcDateTime + timeout, cancellationToken: Stop);

    /// <summary>Evaluates the error of a call: the member can report that this member was removed. Logs an error that is a defect.</summary>
    public void OnError(Exception error)
    {
        if (error is RpcException rejected)
        {
            // A removed member gets this information from the group. If its node was removed, too, its certificate is rejected before that.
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
            ConsensusLog.Defect(Transport.Logger, Peer.NodeId, Peer.Address, error);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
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
            bool withNode = RpcErrors.IsNodeRemovedError(RpcErrors.ToErrorCode(status.StatusCode), status.Detail);
            if (
                withNode
                || (status.StatusCode == StatusCode.NotFound && status.Detail.Contains("member was removed", StringComparison.Ordinal))
            )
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

/// <summary>Checks the health of one member, and reports it to the local member. Runs in the mailbox of the transport.</summary>
internal sealed class PeerHealth(GrpcPeerConnection peer)
{
    private Task<bool?>? _request;
    private bool _isChecking;
    private DateTimeOffset _checked;

    /// <summary>
    /// Asks the member whether its Raft service is healthy. The result is null if there is no response in time. Never throws. Simultaneous
    /// calls share one request.
    /// </summary>
    public Task<bool?> IsHealthyAsync() => _request is { IsCompleted: false } asked ? asked : _request = RequestAsync();

    /// <summary>
    /// Asks the member from time to time whether it is healthy. If it was the leader, this also shows whether its process has ended.
    /// </summary>
    /// <param name="isNative">Gets whether the member uses this software.</param>
    public void Check(Func<bool> isNative) => peer.Transport.Mailbox.Observe(CheckAsync(isNative));

    private async Task CheckAsync(Func<bool> isNative)
    {
        DateTimeOffset now = peer.Transport.Clock.Now;
        if (_isChecking || now - _checked < RaftTransportLimits.RetryDelay)
        {
            return;
        }

        _isChecking = true;
        _checked = now;
        bool led = peer.Transport.Node.Leader == peer.Peer.Id;
        bool? healthy = await IsHealthyAsync();
        _isChecking = false;
        if (peer.Stop.IsCancellationRequested)
        {
            return;
        }

        // Members with this software support pre-votes. If such a member does not respond, it gets messages from its leader, and a normal
        // election would disturb this leader.
        peer.Transport.Node.ReportHealthy(peer.Peer.Id, healthy == true && !isNative());
        if (led && healthy == false && isNative())
        {
            peer.Transport.Node.ReportLeaderLost(peer.Peer.Id);
        }
    }

    private async Task<bool?> RequestAsync()
    {
        try
        {
            var client = new Api.Health.HealthClient(peer.Invoker);
            Api.HealthCheckResponse answer = await client.CheckAsync(
                new Api.HealthCheckRequest { Service = "Raft" },
                peer.CreateCallOptions(RaftTransportLimits.HealthTimeout)
            );
            return answer.Status == Api.HealthCheckResponse.Types.ServingStatus.Serving;
        }
        catch (Exception e)
        {
            peer.OnError(e);
            return e is RpcException { StatusCode: StatusCode.DeadlineExceeded } ? null : false;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Manager;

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
        int generation = peer.Connection.Generation;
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

            // If we replaced the connection ourselves, the failure says nothing about the member's process.
            bool isUnknown = e is RpcException { StatusCode: StatusCode.DeadlineExceeded } || peer.Connection.Generation != generation;
            return isUnknown ? null : false;
        }
    }
}

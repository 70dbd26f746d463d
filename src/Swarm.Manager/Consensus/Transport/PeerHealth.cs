// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Manager;

/// <summary>Checks a peer's health and reports it to the local Raft node. Runs in the transport's mailbox.</summary>
internal sealed class PeerHealth(GrpcPeerConnection peer)
{
    private Task<bool?>? _request;
    private bool _isChecking;
    private DateTimeOffset _checked;

    /// <summary>
    /// Asks the peer whether its Raft service is healthy, returning null on timeout. Concurrent callers share one request. Never throws.
    /// </summary>
    public Task<bool?> IsHealthyAsync() => _request is { IsCompleted: false } asked ? asked : _request = RequestAsync();

    /// <summary>Starts a rate-limited health check, which also detects when the leader's process has exited.</summary>
    /// <param name="isNative">Returns whether the peer runs this implementation.</param>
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

        // Native peers support pre-votes. One that ignores a pre-vote is still hearing from its leader, which falling back to a normal
        // election would disrupt.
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

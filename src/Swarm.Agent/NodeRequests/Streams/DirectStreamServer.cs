// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Requests;

/// <summary>
/// Serves the streams that reach this node without a manager, as far as the managers have allowed them. Runs only in the agent's mailbox,
/// except where noted.
/// </summary>
internal sealed class DirectStreamServer(
    SwarmAgentOptions options,
    TaskStreamDispatcher dispatcher,
    Mailbox mailbox,
    CancellationToken stopping
)
{
    private readonly Dictionary<TaskChannel, string> _tunnels = [];
    private readonly List<LayerOffer> _offers = [];

    /// <summary>Applies a manager's answer, and closes the tunnels of those who are no longer gateways.</summary>
    public void SetAccess(GatewayAccess access)
    {
        if (access.Equals(options.GatewayAccess))
        {
            return;
        }

        options.GatewayAccess = access;
        options.GatewayAccessChanged(access);

        // The list is empty once nothing is published, while the tasks of a removed service may still be finishing their responses.
        foreach ((TaskChannel channel, string caller) in access.Callers.Count > 0 ? _tunnels.ToList() : [])
        {
            if (!IsGateway(caller))
            {
                channel.Abort();
            }
        }
    }

    /// <summary>Serves a manager's request to let another node read a layer.</summary>
    public async Task OfferAsync(TaskChannel channel, CancellationToken closed)
    {
        LayerOffer offer = channel.Request.Data.Offer;
        _offers.Add(offer);
        try
        {
            await channel.SendAsync(new TaskFrame { ProcessedBytes = 0 }, closed);
            await channel.Closed;
        }
        finally
        {
            _offers.Remove(offer);
        }
    }

    /// <summary>Serves one call. Its frames stay on the caller's threads, so that they can't delay heartbeats.</summary>
    public async Task ServeAsync(
        string caller,
        IAsyncStreamReader<TaskFrame> fromCaller,
        IAsyncStreamWriter<TaskFrame> toCaller,
        CancellationToken cancellationToken
    )
    {
        await mailbox.RunAsync(() =>
            IsGateway(caller) || _offers.Exists(offer => offer.NodeId == caller) ? Task.CompletedTask : throw Refuse()
        );
        await using TaskChannel channel = await TaskChannel.AcceptDirectAsync(fromCaller, toCaller, mailbox.Time, cancellationToken);
        using CancellationTokenRegistration registration = stopping.Register(channel.Abort);
        await mailbox.RunAsync(() => DispatchAsync(caller, channel));
    }

    private static SwarmException Refuse() =>
        new(SwarmErrorCode.PermissionDenied, "the managers have not told the node to accept this from the caller");

    private bool IsGateway(string caller) => options.GatewayAccess.Callers.Contains(caller);

    private async Task DispatchAsync(string caller, TaskChannel channel)
    {
        if (channel.Request.Connect > 0 && IsGateway(caller))
        {
            _tunnels.Add(channel, caller);
            await dispatcher.ServeAsync(channel, isOnlyForBackend: true);
            _tunnels.Remove(channel);
        }
        else if (
            channel.Request.Data?.Read?.Layer is { Key.IsEmpty: true } layer
            && _offers.Contains(new() { LayerId = layer.Id, NodeId = caller })
        )
        {
            await dispatcher.ServeAsync(channel);
        }
        else
        {
            throw Refuse();
        }
    }
}

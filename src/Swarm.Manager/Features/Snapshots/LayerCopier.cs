// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>
/// Has one node read a layer from another, or relays the bytes if it can't reach that node. Runs only in the switchboard's mailbox.
/// </summary>
internal sealed partial class LayerCopier(SnapshotContext context)
{
    private const int MaxBlockedPaths = 4096;

    // Each attempt through a firewall costs its timeout.
    private static readonly TimeSpan BlockedTime = TimeSpan.FromMinutes(5);

    private readonly Dictionary<(string Source, string Target), long> _blockedAt = [];

    /// <param name="layer">The layer, without its key.</param>
    public async Task<NodeDataResult> CopyAsync(
        Layer layer,
        string source,
        string target,
        Action<long> report,
        CancellationToken cancellationToken
    )
    {
        if (FindAddress(source, target) is not { } address)
        {
            return await RelayAsync(layer, source, target, report, cancellationToken);
        }

        string problem;
        try
        {
            var offer = new LayerOffer { LayerId = layer.Id, NodeId = target };
            using NodeDataClient.Call offered = await context.Nodes.OpenAsync(source, new() { Offer = offer }, cancellationToken);
            await offered.ReadAsync();
            var request = new WriteLayer
            {
                Layer = layer,
                SourceId = source,
                SourceAddress = address,
            };
            using NodeDataClient.Call write = await context.Nodes.OpenAsync(target, new() { Write = request }, cancellationToken);
            NodeDataResult result = await write.ReadResultAsync(done => report(Math.Clamp(done, 0, layer.Size)));
            report(layer.Size);
            return result;
        }
        catch (SwarmException e) when (e.Reason == NodeData.NoPathReason)
        {
            problem = e.Message;
        }

        // If this fails too, the source is away, and nothing is known about the path.
        return await RelayAsync(layer, source, target, OnRelayed, cancellationToken);

        void OnRelayed(long done)
        {
            if (FindAddress(source, target) is not null)
            {
                Block(source, target, problem);
            }

            report(done);
        }
    }

    [LoggerMessage(
        EventId = 248,
        Level = LogLevel.Warning,
        Message = "Snapshots from node {Source} pass through the leader. Allow connections between the nodes to avoid that: {Reason}"
    )]
    private static partial void CopyRelayed(ILogger logger, string source, string reason);

    // A receiver that reports no address is from before direct copies, or has nothing but its connection to the managers.
    private string? FindAddress(string source, string target)
    {
        Node? receiver = context.State.Get<Node>(target);
        bool isBlocked =
            _blockedAt.TryGetValue((source, target), out long since) && context.Mailbox.Time.GetElapsedTime(since) < BlockedTime;
        return isBlocked || ReportedAddress.FindDirect(receiver) is null || receiver!.IsReservedWorker()
            ? null
            : ReportedAddress.FindDirect(context.State.Get<Node>(source));
    }

    private void Block(string source, string target, string problem)
    {
        if (_blockedAt.Count == MaxBlockedPaths)
        {
            _blockedAt.Clear();
        }

        if (!_blockedAt.ContainsKey((source, target)))
        {
            CopyRelayed(context.Manager.CreateLogger<LayerCopier>(), DataNodes.GetName(context.State, source), problem);
        }

        _blockedAt[(source, target)] = context.Mailbox.Time.GetTimestamp();
    }

    private async Task<NodeDataResult> RelayAsync(
        Layer layer,
        string source,
        string target,
        Action<long> report,
        CancellationToken cancellationToken
    )
    {
        using NodeDataClient.Call write = await context.Nodes.OpenAsync(
            target,
            new() { Write = new() { Layer = layer } },
            cancellationToken
        );
        long offset = Math.Clamp((await write.ReadAsync()).ProcessedBytes, 0, layer.Size);
        if (offset < layer.Size)
        {
            var request = new NodeDataRequest
            {
                Read = new ReadLayer { Layer = layer, Offset = offset },
            };
            using NodeDataClient.Call read = await context.Nodes.OpenAsync(source, request, cancellationToken);
            while (offset <= layer.Size && await read.ReadAsync() is { End: false } frame)
            {
                await write.SendAsync(new TaskFrame { Data = frame.Data });
                offset += frame.Data.Length;
                report(offset);
            }
        }

        await write.SendAsync(new TaskFrame { End = true });
        return await write.ReadResultAsync();
    }
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Agent.Layers;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Agent.Requests;

/// <summary>Sends layers, and receives them. It is called in the agent's mailbox, and works in each call's own.</summary>
internal sealed class LayerCopies(LayerStore store, DataLocks locks, IRpcConnector connector)
{
    // For each direction. Copies mostly wait for the network.
    private const int MaxConcurrency = 8;

    // A firewall may drop the attempt, and a stopped service may be waiting for the copy.
    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(3);

    public async Task SendAsync(DataCall call)
    {
        ReadLayer read = call.Request.Read;
        SwarmException.Require(read.Offset >= 0 && read.Offset <= read.Layer.Size, "the offset is outside the layer");
        await locks.TakeMailboxAsync(call, "layer-reads", MaxConcurrency);
        await call.Mailbox.RunAsync(() => read.Layer.Key.IsEmpty ? SendStoredAsync(call, read) : SendDecryptedAsync(call, read.Layer));
        await call.Channel.SendAsync(new TaskFrame { End = true }, call.Token);
    }

    public async Task<NodeDataResult> ReceiveAsync(DataCall call)
    {
        Layer layer = call.Request.Write.Layer;
        await locks.LockLayerAsync(call, layer.Id);
        await locks.TakeMailboxAsync(call, "layer-writes", MaxConcurrency);
        if (layer.Key.IsEmpty)
        {
            bool isRelayed = call.Request.Write.SourceId.Length == 0;
            await call.Mailbox.RunAsync(() =>
                store.ReceiveAsync(
                    layer,
                    offset => isRelayed ? ReadFromAsync(call, offset) : PullAsync(call, offset),
                    call.OnHashedAsync,
                    call.Token
                )
            );
            return new NodeDataResult { Layer = layer };
        }

        LayerWriter writer = await call.OpenAsync(() => store.Create(layer));
        return new NodeDataResult { Layer = await call.Mailbox.RunAsync(() => ImportAsync(call, writer)) };
    }

    private static async IAsyncEnumerable<ByteString> ReadFromAsync(DataCall call, long offset)
    {
        await call.Channel.SendAsync(new TaskFrame { ProcessedBytes = offset }, call.Token);
        while (await call.Channel.ReadAsync(call.Token) is { End: false } frame)
        {
            call.AddStep();
            yield return frame.Data;

            // The read completes synchronously while the sender is ahead, which would keep the thread.
            await Task.Yield();
        }

        call.MayReport = true;
    }

    private async IAsyncEnumerable<ByteString> PullAsync(DataCall call, long offset)
    {
        WriteLayer write = call.Request.Write;
        call.AddProgress(offset);
        if (offset == write.Layer.Size)
        {
            yield break;
        }

        await using IRpcConnection source = connector.Connect(write.SourceAddress, write.SourceId);
        await using TaskChannel channel = await OpenAsync(call, source, new ReadLayer { Layer = write.Layer, Offset = offset });
        while (await channel.ReadAsync(call.Token) is { End: false } frame)
        {
            call.AddStep();
            call.AddProgress(frame.Data.Length);
            yield return frame.Data;
            await Task.Yield();
        }
    }

    private static async Task<TaskChannel> OpenAsync(DataCall call, IRpcConnection source, ReadLayer read)
    {
        using var timeout = new CancellationTokenSource(ConnectTimeout, call.Mailbox.Time);
        using CancellationTokenRegistration registration = call.Token.Register(timeout.Cancel);
        try
        {
            return await TaskChannel.OpenDirectAsync(
                source.Invoker,
                new() { Data = new() { Read = read } },
                call.Mailbox.Time,
                timeout.Token
            );
        }
        catch (Exception e) when (e is SwarmException or OperationCanceledException && !call.Token.IsCancellationRequested)
        {
            string reason = e is SwarmException ? e.Message : $"{call.Request.Write.SourceAddress} is not responding";
            throw new SwarmException(SwarmErrorCode.Unavailable, reason, e) { Reason = NodeData.NoPathReason };
        }
    }

    // Decompressing it now keeps a restore from emptying a volume for data that turns out to be invalid.
    private static async Task<Layer> ImportAsync(DataCall call, LayerWriter writer)
    {
        long maxBytes = LayerStore.ToLimit(call.Request.Write.MaxBytes);
        long contentSize = call.Request.Write.Layer.ContentSize;
        using var decoder = new ContentDecoder(contentSize > 0 ? contentSize : maxBytes);
        byte[] discarded = new byte[64 * 1024];
        long size = 0;
        await foreach (ByteString data in ReadFromAsync(call, 0))
        {
            size += data.Length;
            if (size > maxBytes)
            {
                throw new SwarmException(SwarmErrorCode.ResourceExhausted, $"the snapshot exceeds the limit of {maxBytes} bytes");
            }

            writer.Write(data.Span);
            ReadOnlyMemory<byte> input = data.Memory;
            while (!data.IsEmpty && decoder.Decode(ref input, discarded) > 0)
            {
                call.Token.ThrowIfCancellationRequested();
            }
        }

        decoder.Finish();
        SwarmException.Require(contentSize == 0 || decoder.Length == contentSize, "the snapshot's data is shorter than its manifest says");
        Layer layer = writer.Commit();
        layer.ContentSize = decoder.Length;
        return layer;
    }

    // The receiver checks the hash too, so the layer is read only once. Damage is reported instead of the end frame.
    private Task SendStoredAsync(DataCall call, ReadLayer read) =>
        store.VerifyAsync(
            read.Layer,
            (offset, data) =>
            {
                call.AddStep();
                return call.Channel.SendDataAsync(data[(int)Math.Clamp(read.Offset - offset, 0, data.Length)..], call.Token);
            },
            call.Token
        );

    private async Task SendDecryptedAsync(DataCall call, Layer layer)
    {
        await store.VerifyAsync(layer, call.OnHashedAsync, call.Token);
        using LayerReader reader = store.Open(layer);
        while (!reader.IsAtEnd)
        {
            await call.Channel.SendDataAsync(reader.ReadCompressed(), call.Token);
            call.AddStep();
        }
    }
}

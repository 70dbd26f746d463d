// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Agent.Layers;

/// <summary>
/// The layers that this node holds. Calls block, so they must not run in the agent's mailbox. Thread-safe, but a layer can have only one
/// writer at a time.
/// </summary>
internal sealed class LayerStore(ILayerDisk disk)
{
    public ILayerDisk Disk => disk;

    /// <summary>Treats a limit of 0 as none.</summary>
    public static long ToLimit(long maxBytes) => maxBytes > 0 ? maxBytes : long.MaxValue;

    public bool Has(string id) => disk.GetLength(LayerNames.Complete(id)) is not null;

    /// <summary>Deletes the files whose names match.</summary>
    public void Delete(Func<string, bool> matches) => disk.List().Keys.Where(matches).ToList().ForEach(disk.Delete);

    /// <summary>Starts a layer, and deletes what an earlier attempt has left.</summary>
    public LayerWriter Create(Layer layer)
    {
        if (Has(layer.Id))
        {
            Delete(name => LayerNames.GetId(name) == layer.Id);
        }

        return new LayerWriter(disk, LayerNames.Complete(layer.Id), layer.Key);
    }

    /// <summary>Opens a layer that has been verified.</summary>
    public LayerReader Open(Layer layer) =>
        new(disk, LayerNames.Complete(layer.Id), layer.Key, ToLimit(layer.ContentSize), () => Discard(layer.Id));

    /// <summary>Checks a layer's size and hash, and its key if it has one. A damaged layer is deleted.</summary>
    /// <param name="visit">Receives the stored bytes with their offsets, before they are known to be intact.</param>
    public async Task VerifyAsync(Layer layer, Func<long, ReadOnlyMemory<byte>, Task> visit, CancellationToken cancellationToken)
    {
        string name = LayerNames.Complete(layer.Id);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        if (disk.GetLength(name) != layer.Size || !Matches(layer, await HashAsync(name, hash, visit, cancellationToken), hash))
        {
            throw Discard(layer.Id);
        }

        if (!layer.Key.IsEmpty)
        {
            string message = $"layer {layer.Id} has another key, or was written by a newer version";
            using var reader = new LayerReader(disk, name, layer.Key, 0, () => new SwarmException(SwarmErrorCode.InvalidArgument, message));
            reader.ReadCompressed();
        }
    }

    /// <summary>Stores a copy of a layer. What has arrived is kept only if the connection fails.</summary>
    /// <remarks>What the node already has is hashed last, because the sender waits for the offset, and can't see progress until then.</remarks>
    /// <param name="begin">Gets the bytes that follow an offset.</param>
    /// <param name="visit">Receives the bytes that are read from the disk to hash them.</param>
    public async Task ReceiveAsync(
        Layer layer,
        Func<long, IAsyncEnumerable<ByteString>> begin,
        Func<long, ReadOnlyMemory<byte>, Task> visit,
        CancellationToken cancellationToken
    )
    {
        if (disk.GetLength(LayerNames.Complete(layer.Id)) == layer.Size)
        {
            await foreach (ByteString data in begin(layer.Size))
            {
                RequireMatch(data.IsEmpty, layer);
            }

            RequireMatch(await IsIntactAsync(layer, visit, cancellationToken), layer);
            return;
        }

        try
        {
            await AppendAsync(layer, begin, visit, cancellationToken);
            disk.Commit(LayerNames.Partial(layer.Id), LayerNames.Complete(layer.Id));
        }
        catch (SwarmException e) when (e.Code != SwarmErrorCode.Unavailable)
        {
            disk.Delete(LayerNames.Partial(layer.Id));
            throw;
        }
    }

    private static bool Matches(Layer layer, long size, IncrementalHash hash) =>
        size == layer.Size && layer.Hash.Span.SequenceEqual(hash.GetCurrentHash());

    private static void RequireMatch(bool matches, Layer layer)
    {
        if (!matches)
        {
            throw new SwarmException(
                SwarmErrorCode.Aborted,
                $"the copy of layer {layer.Id} does not match its size and hash. Send it again"
            );
        }
    }

    private async Task<bool> IsIntactAsync(Layer layer, Func<long, ReadOnlyMemory<byte>, Task> visit, CancellationToken cancellationToken)
    {
        try
        {
            await VerifyAsync(layer, visit, cancellationToken);
            return true;
        }
        catch (SwarmException e) when (e.Reason == NodeData.DamagedReason)
        {
            return false;
        }
    }

    private async Task AppendAsync(
        Layer layer,
        Func<long, IAsyncEnumerable<ByteString>> begin,
        Func<long, ReadOnlyMemory<byte>, Task> visit,
        CancellationToken cancellationToken
    )
    {
        string name = LayerNames.Partial(layer.Id);
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        long size = disk.GetLength(name) ?? 0;
        bool isResumed = size > 0;
        RequireMatch(size <= layer.Size, layer);
        disk.RequireRoom(layer.Size - size);
        var batch = new ArrayBufferWriter<byte>();
        try
        {
            await foreach (ByteString data in begin(size))
            {
                size += data.Length;
                RequireMatch(size <= layer.Size, layer);
                hash.AppendData(data.Span);
                batch.Write(data.Span);
                if (batch.WrittenCount >= LayerCipher.ChunkBytes)
                {
                    disk.Append(name, batch.WrittenSpan);
                    batch.ResetWrittenCount();
                }
            }
        }
        finally
        {
            if (batch.WrittenCount is > 0 and < LayerCipher.ChunkBytes)
            {
                disk.Append(name, batch.WrittenSpan);
            }
        }

        if (isResumed)
        {
            hash.GetHashAndReset();
            size = await HashAsync(name, hash, visit, cancellationToken);
        }

        RequireMatch(Matches(layer, size, hash), layer);
    }

    // Returns the file's length.
    private async Task<long> HashAsync(
        string name,
        IncrementalHash hash,
        Func<long, ReadOnlyMemory<byte>, Task> visit,
        CancellationToken cancellationToken
    )
    {
        using IMemoryOwner<byte> buffer = MemoryPool<byte>.Shared.Rent(LayerCipher.ChunkBytes);
        long offset = 0;
        while (disk.Read(name, offset, buffer.Memory.Span[..LayerCipher.ChunkBytes]) is > 0 and int count)
        {
            hash.AppendData(buffer.Memory.Span[..count]);
            await visit(offset, buffer.Memory[..count]);
            offset += count;

            // Lets the mailbox give up its thread.
            await Task.Yield();
            cancellationToken.ThrowIfCancellationRequested();
        }

        return offset;
    }

    private SwarmException Discard(string id)
    {
        disk.Delete(LayerNames.Complete(id));
        return new SwarmException(SwarmErrorCode.FailedPrecondition, $"this node's copy of layer {id} is missing or damaged")
        {
            Reason = NodeData.DamagedReason,
        };
    }
}

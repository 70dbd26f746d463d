// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.IO.Compression;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>Converts between a tar archive and the snapshot of a volume, whose only layer is that archive, compressed.</summary>
internal static class VolumeArchive
{
    private const int Quality = 1;

    public static async Task WriteAsync(IAsyncEnumerable<SnapshotPart> parts, Stream tar, CancellationToken cancellationToken)
    {
        using var decoder = new ZstandardDecoder();
        byte[] buffer = new byte[4 * TaskChannel.MaxDataBytes];
        OperationStatus status = OperationStatus.NeedMoreData;
        await foreach (SnapshotPart part in parts.WithCancellation(cancellationToken))
        {
            ReadOnlyMemory<byte> input = part.Data.Memory;
            while (!input.IsEmpty || status == OperationStatus.DestinationTooSmall)
            {
                status = decoder.Decompress(input.Span, buffer, out int consumed, out int written);
                input = status != OperationStatus.InvalidData && consumed + written > 0 ? input[consumed..] : default;
                await tar.WriteAsync(buffer.AsMemory(0, written), cancellationToken);
            }
        }

        await tar.FlushAsync(cancellationToken);
        if (status != OperationStatus.Done)
        {
            throw new SwarmException(SwarmErrorCode.Internal, "the volume's node sent an incomplete archive");
        }
    }

    /// <param name="nodeId">The node that will restore it, or an empty string.</param>
    public static async IAsyncEnumerable<SnapshotPart> ReadAsync(
        string volume,
        string nodeId,
        IAsyncEnumerable<ReadOnlyMemory<byte>> tar,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        // Reading first refuses what isn't an archive before a node is involved.
        await using IAsyncEnumerator<ReadOnlyMemory<byte>> reader = tar.GetAsyncEnumerator(cancellationToken);
        bool hasInput = await reader.MoveNextAsync();
        var snapshot = new SnapshotRecord
        {
            Info = new SnapshotInfo { Volume = volume, NodeIds = { nodeId } },
            Layers = { new Layer() },
            ExpiresAt = new(),
        };
        yield return new SnapshotPart { Manifest = new SnapshotManifest { Snapshot = snapshot } };
        using var encoder = new ZstandardEncoder(Quality);
        byte[] output = new byte[TaskChannel.MaxDataBytes];
        for (; ; hasInput = await reader.MoveNextAsync())
        {
            ReadOnlyMemory<byte> input = hasInput ? reader.Current : default;
            OperationStatus status = OperationStatus.DestinationTooSmall;
            while (!input.IsEmpty || status == OperationStatus.DestinationTooSmall)
            {
                status = encoder.Compress(input.Span, output, out int consumed, out int written, isFinalBlock: !hasInput);
                input = input[consumed..];
                if (written > 0)
                {
                    yield return new SnapshotPart { Data = ByteString.CopyFrom(output, 0, written) };
                }
            }

            if (!hasInput)
            {
                yield return new SnapshotPart { End = true };
                yield break;
            }
        }
    }
}

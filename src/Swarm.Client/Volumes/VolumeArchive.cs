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
    private const int HeaderBytes = 512;

    private static readonly Range Checksum = 148..156;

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
        Stream tar,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        byte[] input = new byte[4 * TaskChannel.MaxDataBytes];
        int first = await tar.ReadAtLeastAsync(input, HeaderBytes, throwOnEndOfStream: false, cancellationToken);
        RequireTar(input.AsSpan(0, first));
        var snapshot = new SnapshotRecord
        {
            Info = new SnapshotInfo { Volume = volume, NodeIds = { nodeId } },
            Layers = { new Layer() },
            ExpiresAt = new(),
        };
        yield return new SnapshotPart { Manifest = new SnapshotManifest { Snapshot = snapshot } };
        using var encoder = new ZstandardEncoder(Quality);
        byte[] output = new byte[TaskChannel.MaxDataBytes];
        for (int count = first; ; count = await tar.ReadAsync(input, cancellationToken))
        {
            OperationStatus status = OperationStatus.DestinationTooSmall;
            for (int offset = 0; offset < count || status == OperationStatus.DestinationTooSmall; )
            {
                status = encoder.Compress(input.AsSpan(offset..count), output, out int consumed, out int written, isFinalBlock: count == 0);
                offset += consumed;
                if (written > 0)
                {
                    yield return new SnapshotPart { Data = ByteString.CopyFrom(output, 0, written) };
                }
            }

            if (count == 0)
            {
                yield return new SnapshotPart { End = true };
                yield break;
            }
        }
    }

    // The node checks the whole archive, but only after the volume's tasks have stopped.
    private static void RequireTar(ReadOnlySpan<byte> start)
    {
        SwarmException.Require(
            !start.StartsWith(SnapshotFile.Signature),
            "this is an exported snapshot, not a tar archive. Use Snapshots.ImportAsync or 'swarmctl snapshot import', and then restore it"
        );
        SwarmException.Require(
            start.Length >= HeaderBytes && !start[Checksum].ContainsAnyExcept("01234567 \0"u8),
            "this is not a tar archive. If it is compressed, decompress it first"
        );
    }
}

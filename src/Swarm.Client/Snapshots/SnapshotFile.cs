// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// The format of an exported snapshot: a signature, and then each <see cref="SnapshotPart"/> after its length. After each end of a layer
/// comes the SHA-256 of everything before it, so that damage is found before the layer is stored.
/// </summary>
internal static class SnapshotFile
{
    private const int MaxPartBytes = 1 << 20;

    public static byte[] Signature { get; } = "swarm snapshot 1\n"u8.ToArray();

    /// <summary>Gets the signature of a snapshot with named volumes, which an earlier version would drop without an error.</summary>
    public static byte[] SignatureWithVolumes { get; } = "swarm snapshot 2\n"u8.ToArray();

    public static bool HasSignature(ReadOnlySpan<byte> start) => start.StartsWith(Signature) || start.StartsWith(SignatureWithVolumes);

    public static int CountLayers(SnapshotManifest manifest) =>
        manifest.Volumes.Prepend(manifest.Snapshot).Sum(static record => record.Layers.Count)
        + (manifest.Snapshot.Journal is null ? 0 : 1)
        + (manifest.HasImage ? 1 : 0);

    public static async Task WriteAsync(IAsyncEnumerable<SnapshotPart> parts, Stream file, CancellationToken cancellationToken)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        await foreach (SnapshotPart part in parts.WithCancellation(cancellationToken))
        {
            if (part.Manifest is not null)
            {
                await file.WriteAsync(part.Manifest.Volumes.Count > 0 ? SignatureWithVolumes : Signature, cancellationToken);
            }

            byte[] bytes = new byte[sizeof(int) + part.CalculateSize()];
            BinaryPrimitives.WriteInt32LittleEndian(bytes, bytes.Length - sizeof(int));
            part.WriteTo(bytes.AsSpan(sizeof(int)));
            hash.AppendData(bytes);
            await file.WriteAsync(bytes, cancellationToken);
            await file.WriteAsync(part.End ? hash.GetCurrentHash() : [], cancellationToken);
        }

        await file.FlushAsync(cancellationToken);
    }

    /// <exception cref="SwarmException">The file is not an exported snapshot, or is damaged (InvalidArgument).</exception>
    public static async IAsyncEnumerable<SnapshotPart> ReadAsync(Stream file, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        byte[] signature = new byte[Signature.Length];
        await file.ReadAtLeastAsync(signature, signature.Length, throwOnEndOfStream: false, cancellationToken);
        SwarmException.Require(
            HasSignature(signature),
            "this is not an exported snapshot. To put a tar archive into a volume, use Volumes.ImportAsync or 'swarmctl volume import'"
        );
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        for (int layers = 1; layers > 0; )
        {
            byte[] header = await ReadExactlyAsync(sizeof(int));
            uint length = BinaryPrimitives.ReadUInt32LittleEndian(header);
            byte[] bytes = await ReadExactlyAsync(length <= MaxPartBytes ? (int)length : throw Damaged());
            hash.AppendData(header);
            hash.AppendData(bytes);
            SnapshotPart part = Parse(bytes);
            if (part.Manifest is { Snapshot: not null } manifest)
            {
                layers = CountLayers(manifest);
            }
            else if (part.End)
            {
                layers -= (await ReadExactlyAsync(SHA256.HashSizeInBytes)).SequenceEqual(hash.GetCurrentHash()) ? 1 : throw Damaged();
            }

            yield return part;
        }

        async Task<byte[]> ReadExactlyAsync(int count)
        {
            byte[] bytes = new byte[count];
            int read = await file.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken);
            SwarmException.Require(read == count, "the exported snapshot is incomplete, so nothing was imported");
            return bytes;
        }
    }

    private static SnapshotPart Parse(byte[] bytes)
    {
        try
        {
            return SnapshotPart.Parser.ParseFrom(bytes);
        }
        catch (InvalidProtocolBufferException)
        {
            throw Damaged();
        }
    }

    private static SwarmException Damaged() =>
        new(SwarmErrorCode.InvalidArgument, "the exported snapshot is damaged, so nothing was imported");
}

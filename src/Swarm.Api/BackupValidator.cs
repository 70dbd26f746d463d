// SPDX-License-Identifier: Apache-2.0
using System.Security.Cryptography;
using Google.Protobuf;

namespace Swarm.Api.Ext;

/// <summary>Validates a backup part by part as it is written, read or restored. This class is not thread-safe.</summary>
public sealed class BackupValidator : IDisposable
{
    /// <summary>The backup content version that this library reads and writes.</summary>
    public const uint ContentVersion = 2;

    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);

    /// <summary>Gets the header that identifies the backup's origin, or null before the first part is checked.</summary>
    public BackupHeader? Head { get; private set; }

    /// <summary>Gets the backup trailer, or null before the last part is checked.</summary>
    public BackupTrailer? End { get; private set; }

    /// <summary>Gets the number of objects checked so far.</summary>
    public ulong Objects { get; private set; }

    /// <summary>Checks the next part.</summary>
    /// <param name="slice">The objects in the part, or null if it has none.</param>
    /// <returns>A clause describing the error, such as "it has a second header", or null if the part is valid.</returns>
    public string? Check(BackupPart part, out StoreSnapshot? slice)
    {
        ArgumentNullException.ThrowIfNull(part);
        slice = null;
        if (End is not null)
        {
            return "it has trailing data after the end marker";
        }

        if (Head is null != (part.PartCase == BackupPart.PartOneofCase.Head))
        {
            return Head is null ? "it does not start with a header" : "it has a second header";
        }

        switch (part.PartCase)
        {
            case BackupPart.PartOneofCase.Head:
                Head = part.Head;
                _hash.AppendData(part.Head.ToByteArray());
                return Head.ContentVersion == ContentVersion
                    ? null
                    : $"its content version is {Head.ContentVersion}, but this program supports version {ContentVersion}; use the program "
                        + "that created the backup";
            case BackupPart.PartOneofCase.Objects:
                return CheckObjects(part.Objects, out slice);
            case BackupPart.PartOneofCase.Item when Head!.HasData:
                return null;
            case BackupPart.PartOneofCase.End:
                End = part.End;
                if (End.Objects != Objects)
                {
                    return $"it has {Objects} objects instead of {End.Objects}";
                }

                if (!End.Digest.Span.SequenceEqual(Digest()))
                {
                    return "its digest does not match its objects";
                }

                return null;
            default:
                return "it contains a part of an unknown kind";
        }
    }

    /// <summary>Gets the digest of the header and the objects checked so far.</summary>
    /// <returns>The 32-byte SHA-256 digest.</returns>
    public byte[] Digest() => _hash.GetCurrentHash();

    /// <inheritdoc/>
    public void Dispose() => _hash.Dispose();

    /// <summary>Counts the objects in a backup part.</summary>
    /// <param name="slice">The objects.</param>
    /// <returns>The number of objects.</returns>
    public static int Count(StoreSnapshot slice)
    {
        ArgumentNullException.ThrowIfNull(slice);
        return slice.Nodes.Count
            + slice.Services.Count
            + slice.Networks.Count
            + slice.Tasks.Count
            + slice.Clusters.Count
            + slice.Secrets.Count
            + slice.Resources.Count
            + slice.Extensions.Count
            + slice.Configs.Count
            + slice.Volumes.Count;
    }

    private string? CheckObjects(ByteString objects, out StoreSnapshot? slice)
    {
        try
        {
            slice = StoreSnapshot.Parser.ParseFrom(objects);
        }
        catch (InvalidProtocolBufferException)
        {
            slice = null;
            return "its objects cannot be read";
        }

        _hash.AppendData(objects.Span);
        Objects += (ulong)Count(slice);
        return null;
    }
}

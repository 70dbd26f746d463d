// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>Reads and validates a backup file one part at a time. Not thread-safe.</summary>
/// <param name="stream">The stream to read, which the caller owns.</param>
/// <param name="name">The name of the file, for error messages.</param>
/// <param name="key">The decryption key, if the file is encrypted.</param>
internal sealed class BackupFileReader(Stream stream, string name, BackupKey? key) : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly BackupValidator _check = new();
    private byte[] _last = [];
    private IEnumerable<byte[]> _candidates = [];
    private string? _keyProblem;
    private AesGcm? _cipher;
    private ulong _frames;
    private bool _hasData;

    /// <summary>Gets the number of bytes read so far.</summary>
    public long Position { get; private set; }

    /// <summary>Gets whether the file is encrypted. Valid after the first read.</summary>
    public bool IsEncrypted { get; private set; }

    /// <summary>Gets the objects in the most recently read part, or null if it has none.</summary>
    public StoreSnapshot? Slice { get; private set; }

    /// <summary>Gets the backup header, which describes its origin. Valid after the first read.</summary>
    public BackupHeader? Head => _check.Head;

    /// <summary>Gets the items read so far.</summary>
    public List<BackupItem> Items { get; } = [];

    /// <summary>Reads the next part.</summary>
    /// <returns>The part, or null after the last one. Snapshots may follow.</returns>
    /// <exception cref="SwarmException">
    /// InvalidArgument: the file is not a backup, is corrupt or truncated, or has an unsupported version. PermissionDenied: the key is
    /// missing or wrong.
    /// </exception>
    public async Task<BackupPart?> ReadAsync(CancellationToken cancellationToken)
    {
        if (_last.Length == 0)
        {
            await BeginAsync(cancellationToken);
        }

        if (_check.End is not null)
        {
            return null;
        }

        BackupPart part = await ReadFrameAsync(BackupPart.Parser, cancellationToken);
        string? problem = _check.Check(part, out StoreSnapshot? slice);
        problem ??= Head!.HasData == _hasData ? null : "its header does not match its format version";
        Slice = slice;
        if (part.Item is { } item)
        {
            Items.Add(item);
        }

        return problem is null
            ? part
            : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot use the backup {name}: {problem}");
    }

    /// <summary>Begins the next snapshot. Returns null if its workspace was removed during the backup.</summary>
    public async Task<SnapshotManifest?> ReadManifestAsync(CancellationToken cancellationToken)
    {
        long at = Position;
        SnapshotPart part = await ReadFrameAsync(SnapshotPart.Parser, cancellationToken);
        return part.End || part.Manifest?.Snapshot?.Info is not null ? part.Manifest : throw Corrupt(at, "a snapshot has no manifest");
    }

    /// <summary>Reads the rest of the snapshot that a manifest has begun.</summary>
    public async IAsyncEnumerable<SnapshotPart> ReadLayersAsync(
        SnapshotManifest manifest,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        for (int layers = SnapshotFile.CountLayers(manifest); layers > 0; )
        {
            long at = Position;
            SnapshotPart part = await ReadFrameAsync(SnapshotPart.Parser, cancellationToken);
            layers -= part.End ? 1 : 0;
            yield return part.End || part.HasData ? part : throw Corrupt(at, "a snapshot is incomplete");
        }
    }

    /// <summary>Checks that nothing follows.</summary>
    public async Task RequireEndAsync(CancellationToken cancellationToken)
    {
        if (await stream.ReadAsync(new byte[1], cancellationToken) > 0)
        {
            throw Corrupt(Position, "the file contains data after the end of the backup");
        }
    }

    public void Dispose()
    {
        _cipher?.Dispose();
        _check.Dispose();
        _hash.Dispose();
    }

    private async Task BeginAsync(CancellationToken cancellationToken)
    {
        byte[] preamble = new byte[BackupFormat.PreambleBytes];
        int read = await stream.ReadAtLeastAsync(preamble, preamble.Length, throwOnEndOfStream: false, cancellationToken);
        if (read < 8 || !BackupFormat.HasMagic(preamble))
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{name} is not a cluster backup");
        }

        Position = read;
        if (read < preamble.Length)
        {
            throw Incomplete();
        }

        uint version = BackupFormat.VersionOf(preamble);
        if (!BackupFormat.IsKnown(version))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                $"the backup {name} has format version {version}, but this program supports only versions 1 and 2. Upgrade to a newer version."
            );
        }

        _hasData = version == BackupFormat.DataVersion;
        await CheckHashAsync(preamble, 0, cancellationToken);
        (IsEncrypted, byte[] salt, int rounds) = BackupFormat.ReadEncryptionHeader(preamble);
        if (IsEncrypted && key is null)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"the backup {name} is encrypted. Provide its key (--key-file, in C#: RestoreBackupOptions.Key)."
            );
        }

        if (!IsEncrypted && key is not null)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                $"the backup {name} is not encrypted, but a key was provided. If this is the right backup, omit the key (--key-file)."
            );
        }

        if (IsEncrypted)
        {
            _keyProblem = key!.Problem;
            _candidates = rounds is > 0 and <= BackupFormat.MaxRounds
                ? key.DeriveAll(salt, rounds)
                : throw Corrupt(0, "invalid encryption header");
        }
    }

    private byte[] Decrypt(byte[] frame, byte[] associatedData)
    {
        ulong number = _frames++;
        if (!IsEncrypted)
        {
            return frame;
        }

        byte[]? plain = _cipher is null ? null : BackupFormat.DecryptFrame(_cipher, number, associatedData, frame);
        foreach (byte[] candidate in number == 0 ? _candidates : [])
        {
            _cipher?.Dispose();
            _cipher = new AesGcm(candidate, BackupFormat.TagBytes);
            plain = BackupFormat.DecryptFrame(_cipher, number, associatedData, frame);
            if (plain is not null)
            {
                break;
            }
        }

        return plain
            ?? throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                _keyProblem ?? $"the backup {name} is encrypted with a different key"
            );
    }

    private async Task<T> ReadFrameAsync<T>(MessageParser<T> parser, CancellationToken cancellationToken)
        where T : IMessage<T>
    {
        long at = Position;
        byte[] length = await ReadAsync(BackupFormat.LengthBytes, at, cancellationToken);
        int size = BinaryPrimitives.ReadInt32LittleEndian(length);
        if (size is < 1 or > BackupFormat.MaxFrameBytes)
        {
            throw Corrupt(at, "invalid length");
        }

        byte[] associatedData = _last;
        byte[] frame = await ReadAsync(size, at, cancellationToken);
        _hash.AppendData(length);
        await CheckHashAsync(frame, at, cancellationToken);
        try
        {
            return parser.ParseFrom(Decrypt(frame, associatedData));
        }
        catch (InvalidProtocolBufferException)
        {
            throw Corrupt(at, "invalid frame content");
        }
    }

    private async Task CheckHashAsync(byte[] bytes, long at, CancellationToken cancellationToken)
    {
        byte[] stored = await ReadAsync(BackupFormat.HashBytes, at, cancellationToken);
        _hash.AppendData(bytes);
        _last = _hash.GetCurrentHash();
        if (!stored.AsSpan().SequenceEqual(_last))
        {
            throw Corrupt(at, "checksum mismatch");
        }

        _hash.AppendData(stored);
    }

    private async Task<byte[]> ReadAsync(int count, long at, CancellationToken cancellationToken)
    {
        byte[] bytes = new byte[count];
        int read = await stream.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken);
        Position += read;
        return read == count ? bytes : throw (Position == at ? Incomplete() : Corrupt(at, "the file is truncated mid-frame"));
    }

    private SwarmException Incomplete() =>
        new(
            SwarmErrorCode.InvalidArgument,
            $"the backup {name} is incomplete: it ends after {Position.ToString(CultureInfo.InvariantCulture)} bytes. Use another backup."
        );

    private SwarmException Corrupt(long at, string what) =>
        new(
            SwarmErrorCode.InvalidArgument,
            $"the backup {name} is corrupt in the frame at byte {at.ToString(CultureInfo.InvariantCulture)}: {what}. Use another backup."
        );
}

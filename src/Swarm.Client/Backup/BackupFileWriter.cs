// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.Client;

/// <summary>Writes a backup file one part at a time, as described in <see cref="BackupFormat"/>. Not thread-safe.</summary>
/// <param name="stream">The stream to write to, which the caller owns.</param>
/// <param name="key">The encryption key, or null for no encryption.</param>
internal sealed class BackupFileWriter(Stream stream, BackupKey? key) : IDisposable
{
    private readonly IncrementalHash _hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
    private readonly BackupValidator _check = new();
    private byte[] _last = [];
    private AesGcm? _cipher;
    private ulong _frames;

    /// <summary>Gets whether the final part has been written.</summary>
    public bool IsComplete => _check.End is not null;

    /// <summary>Writes the preamble.</summary>
    public async Task BeginAsync(bool hasData, CancellationToken cancellationToken)
    {
        byte[]? salt = null;
        if (key is not null)
        {
            salt = CertificateIssuer.Default.CreateTokenSecret();
            _cipher = new AesGcm(key.Derive(salt), BackupFormat.TagBytes);
        }

        await WriteAsync(BackupFormat.Preamble(salt, key?.Rounds ?? 0, hasData), cancellationToken);
    }

    /// <summary>Writes a part.</summary>
    /// <exception cref="SwarmException">
    /// Internal: the part is inconsistent with earlier parts, which indicates a bug in the manager.
    /// </exception>
    public async Task WriteAsync(BackupPart part, CancellationToken cancellationToken)
    {
        if (_check.Check(part, out _) is { } problem)
        {
            throw new SwarmException(SwarmErrorCode.Internal, $"the manager sent an invalid backup: {problem}");
        }

        await WriteFrameAsync(part.ToByteArray(), cancellationToken);
    }

    /// <summary>Writes a part of a snapshot, after the last backup part.</summary>
    public Task WriteAsync(SnapshotPart part, CancellationToken cancellationToken) =>
        WriteFrameAsync(part.ToByteArray(), cancellationToken);

    public void Dispose()
    {
        _cipher?.Dispose();
        _check.Dispose();
        _hash.Dispose();
    }

    private async Task WriteFrameAsync(byte[] frame, CancellationToken cancellationToken)
    {
        if (_cipher is not null)
        {
            frame = BackupFormat.EncryptFrame(_cipher, _frames, _last, frame);
        }

        _frames++;
        byte[] bytes = new byte[BackupFormat.LengthBytes + frame.Length];
        BinaryPrimitives.WriteInt32LittleEndian(bytes, frame.Length);
        frame.CopyTo(bytes, BackupFormat.LengthBytes);
        await WriteAsync(bytes, cancellationToken);
    }

    private async Task WriteAsync(byte[] bytes, CancellationToken cancellationToken)
    {
        _hash.AppendData(bytes);
        _last = _hash.GetCurrentHash();
        _hash.AppendData(_last);
        await stream.WriteAsync(bytes, cancellationToken);
        await stream.WriteAsync(_last, cancellationToken);
    }
}

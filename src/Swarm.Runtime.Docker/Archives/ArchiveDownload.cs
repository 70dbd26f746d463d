// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using Docker.DotNet.Models;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Archives;

/// <summary>The tar archive of a path in a container. Aborting its transfer unlocks the container, even if nobody is reading.</summary>
internal sealed class ArchiveDownload : Stream
{
    private readonly Stream _response;
    private readonly ArchiveTransfer _transfer;
    private readonly CancellationTokenRegistration _abort;
    private readonly TarReader _entries;

    private ArchiveDownload(Stream response, ArchiveTransfer transfer)
    {
        _response = response;
        _transfer = transfer;
        _abort = transfer.Token.Register(response.Dispose);
        _entries = new TarReader(this, leaveOpen: true);
    }

    public override bool CanRead => true;

    public override bool CanSeek => false;

    public override bool CanWrite => false;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    /// <summary>Starts a download, or returns null if the path does not exist.</summary>
    public static async Task<ArchiveDownload?> OpenAsync(EngineAccess access, string containerId, string path, ArchiveTransfer transfer)
    {
        var response = await RequestAsync(access, containerId, path, statOnly: false, transfer);
        return response?.Stream is null ? null : new ArchiveDownload(response.Stream, transfer);
    }

    /// <summary>Gets the status of a path without following a final symbolic link, or null if it does not exist.</summary>
    public static async Task<ContainerPathStatResponse?> StatAsync(
        EngineAccess access,
        string containerId,
        string path,
        ArchiveTransfer transfer
    ) => (await RequestAsync(access, containerId, path, statOnly: true, transfer))?.Stat;

    /// <summary>Reads a small file, or returns null if it is missing, empty, too large or not a regular file.</summary>
    public static async Task<byte[]?> ReadFileAsync(EngineAccess access, string containerId, string path, ArchiveTransfer transfer)
    {
        const int maxBytes = 8 << 20;
        await using ArchiveDownload? archive = await OpenAsync(access, containerId, path, transfer);
        TarEntry? entry = archive is null ? null : await archive.NextAsync();
        if (entry?.DataStream is not { } content || entry.Length > maxBytes)
        {
            return null;
        }

        byte[] bytes = new byte[entry.Length];
        await content.ReadExactlyAsync(bytes, transfer.Token);
        return bytes;
    }

    public async Task<TarEntry?> NextAsync()
    {
        try
        {
            return await _entries.GetNextEntryAsync(copyData: false, _transfer.Token);
        }
        catch (Exception e)
        {
            throw _transfer.Translate(e);
        }
    }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _transfer.Token);
        try
        {
            _transfer.ExpectEngine();
            int count = await _response.ReadAsync(buffer, either.Token);
            _transfer.ExpectCaller();

            // The reader stops at the archive's end marker, so it never sees the end of a complete response.
            return count > 0 || buffer.IsEmpty ? count : throw new EndOfStreamException("it sent an incomplete archive");
        }
        catch (Exception e) when (_transfer.Token.IsCancellationRequested || !cancellationToken.IsCancellationRequested)
        {
            throw _transfer.Translate(e);
        }
    }

    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        ReadAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override int Read(byte[] buffer, int offset, int count) => _response.Read(buffer, offset, count);

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush() { }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _transfer.StopStallTimer();
            _abort.Dispose();
            _entries.Dispose();
            _response.Dispose();
        }

        base.Dispose(disposing);
    }

    private static async Task<ContainerArchiveResponse?> RequestAsync(
        EngineAccess access,
        string containerId,
        string path,
        bool statOnly,
        ArchiveTransfer transfer
    )
    {
        try
        {
            return await access.CallIfExistsAsync<ContainerArchiveResponse>(
                (client, token) => client.Containers.GetArchiveFromContainerAsync(containerId, new() { Path = path }, statOnly, token),
                transfer.Token
            );
        }
        catch (Exception e)
        {
            throw transfer.Translate(e);
        }
    }
}

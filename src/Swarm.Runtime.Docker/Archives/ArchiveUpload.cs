// SPDX-License-Identifier: Apache-2.0
using System.Formats.Tar;
using System.Globalization;
using System.Net;
using System.Text;
using Docker.DotNet;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Archives;

/// <summary>Streams one tar archive into a container. Disposing it before it is complete aborts the request.</summary>
/// <remarks>
/// <see cref="HttpClient"/> reports a broken pipe instead of the engine's error when a disk fills up in the middle of a request, so this
/// stream frames the request body itself.
/// </remarks>
internal sealed class ArchiveUpload : Stream
{
    private const int PermissionsAndSticky = 0b1_111_111_111;

    private readonly Stream _connection;
    private readonly ArchiveTransfer _transfer;
    private readonly CancellationTokenRegistration _abort;
    private readonly Task<string> _response;
    private readonly DateTimeOffset _now;
#pragma warning disable CA2213 // Disposing the writer would mark an aborted archive as complete.
    private readonly TarWriter _entries;
#pragma warning restore CA2213

    private ArchiveUpload(Stream connection, string root, ArchiveTransfer transfer, DateTimeOffset now)
    {
        _connection = connection;
        _transfer = transfer;
        _now = now;
        Root = root;
        _entries = new TarWriter(this, leaveOpen: true);
        _abort = transfer.Token.Register(connection.Dispose);
        _response = ReadResponseAsync();
    }

    /// <summary>Gets the existing directory that all files must be in.</summary>
    public string Root { get; }

    public override bool CanRead => false;

    public override bool CanSeek => false;

    public override bool CanWrite => true;

    public override long Length => throw new NotSupportedException();

    public override long Position
    {
        get => throw new NotSupportedException();
        set => throw new NotSupportedException();
    }

    public static async Task<ArchiveUpload> OpenAsync(DockerServices services, string containerId, string root, ArchiveTransfer transfer)
    {
        ArchiveUpload? upload = null;
        try
        {
            EngineSession session = await services.Access.ConnectAsync(transfer.Token);
            Uri uri = services.Access.GetPlainUri($"v{session.Version}/containers/{containerId}/archive");
            transfer.ExpectEngine();
            upload = new(await services.Access.OpenConnectionAsync(transfer.Token), root, transfer, services.Time.GetUtcNow());
            string head =
                $"PUT {uri.AbsolutePath}?noOverwriteDirNonDir=1&path={Uri.EscapeDataString(root)} HTTP/1.1\r\nHost: {uri.Authority}\r\n"
                + "Content-Type: application/x-tar\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n";
            await upload.SendAsync(Encoding.ASCII.GetBytes(head));
            return upload;
        }
        catch (Exception e)
        {
            upload?.Close();
            throw transfer.Translate(e);
        }
    }

    /// <summary>Adds a file, link or directory at the given absolute path, ignoring <c>file.Path</c>.</summary>
    public async Task AddAsync(string path, TaskFile file, (uint User, uint Group) owner)
    {
        // The prefix keeps the engine from mistaking a name such as "BZh" for the signature of a compressed archive.
        string name = "./" + path[Root.Length..].TrimStart('/');
        TarEntryType type = file.Kind switch
        {
            TaskFileKind.File => TarEntryType.RegularFile,
            TaskFileKind.Directory => TarEntryType.Directory,
            _ => TarEntryType.SymbolicLink,
        };
        var entry = new GnuTarEntry(type, name)
        {
            Mode = file.Mode & (UnixFileMode)PermissionsAndSticky,
            Uid = unchecked((int)owner.User),
            Gid = unchecked((int)owner.Group),
            ModificationTime = DateTimeOffset.FromUnixTimeSeconds(Math.Max(0, (file.ModifiedAt ?? _now).ToUnixTimeSeconds())),
        };
        if (type == TarEntryType.SymbolicLink)
        {
            entry.LinkName = file.LinkTarget!;
        }
        else if (type == TarEntryType.RegularFile)
        {
            entry.DataStream = new SizedStream(file.Content, file.Length);
        }

        try
        {
            await _entries.WriteEntryAsync(entry, _transfer.Token);
        }
        catch (OperationCanceledException e) when (_transfer.Token.IsCancellationRequested)
        {
            throw _transfer.Translate(e);
        }
        catch (EndOfStreamException e)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the content of '{path}' is shorter than {file.Length} bytes", e);
        }
    }

    public async Task CompleteAsync()
    {
        await _entries.DisposeAsync();
        await SendChunkAsync(ReadOnlyMemory<byte>.Empty);
        _transfer.ExpectEngine();
        await CheckResponseAsync();
        _transfer.StopStallTimer();
    }

    // An empty chunk would end the request.
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        buffer.IsEmpty ? ValueTask.CompletedTask : new ValueTask(SendChunkAsync(buffer));

    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        WriteAsync(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    public override void Flush() { }

    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            _abort.Dispose();
            _connection.Dispose();
        }

        base.Dispose(disposing);
    }

    private Task SendChunkAsync(ReadOnlyMemory<byte> data) =>
        SendAsync([.. Encoding.ASCII.GetBytes($"{data.Length:x}\r\n"), .. data.Span, (byte)'\r', (byte)'\n']);

    private async Task SendAsync(byte[] data)
    {
        _transfer.ExpectEngine();
        try
        {
            await _connection.WriteAsync(data, _transfer.Token);
        }
        catch (Exception e) when (e is OperationCanceledException || EngineAccess.IsUnreachable(e))
        {
            await CheckResponseAsync();
        }

        _transfer.ExpectCaller();
    }

    private async Task CheckResponseAsync()
    {
        string response = await _response;
        if (response.Split(' ', 3) is not [_, string code, _] || !int.TryParse(code, CultureInfo.InvariantCulture, out int status))
        {
            throw _transfer.Translate(new EndOfStreamException("it closed the connection during an upload"));
        }

        if (status != (int)HttpStatusCode.OK)
        {
            string? body = response.Split('\n').FirstOrDefault(static line => line.StartsWith('{'));
            throw _transfer.Translate(new DockerApiException((HttpStatusCode)status, body ?? $"HTTP status {status}"));
        }
    }

    private async Task<string> ReadResponseAsync()
    {
        byte[] response = new byte[8 * 1024];
        try
        {
            _ = await _connection.ReadAtLeastAsync(response, response.Length, throwOnEndOfStream: false, _transfer.Token);
        }
        catch (Exception e) when (e is OperationCanceledException || EngineAccess.IsUnreachable(e))
        {
            // After an early response, the engine resets the connection.
        }

        return Encoding.UTF8.GetString(response).TrimEnd('\0');
    }
}

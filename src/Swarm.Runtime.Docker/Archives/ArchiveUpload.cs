// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Net;
using System.Text;
using Docker.DotNet;
using Swarm.Core;
using Swarm.Runtime.Docker.Engine;

namespace Swarm.Runtime.Docker.Archives;

/// <summary>Streams one tar archive into a container. Disposing it before it is complete aborts the request.</summary>
/// <remarks>
/// <see cref="HttpClient"/> reports a broken pipe instead of the engine's error when a disk fills up in the middle of a request, and
/// TarWriter needs seekable content. That is why both formats are written by hand.
/// </remarks>
internal sealed class ArchiveUpload : IDisposable
{
    private const int BlockBytes = 512;
    private const int NameBytes = 100;
    private const int ChunkBytes = 32 * 1024;
    private const int PermissionsAndSticky = 0b1_111_111_111;

    private readonly Stream _connection;
    private readonly ArchiveTransfer _transfer;
    private readonly CancellationTokenRegistration _abort;
    private readonly Task<string> _response;
    private readonly DateTimeOffset _now;
    private readonly byte[] _buffer = new byte[ChunkBytes];

    private ArchiveUpload(Stream connection, string root, ArchiveTransfer transfer, DateTimeOffset now)
    {
        _connection = connection;
        _transfer = transfer;
        _now = now;
        Root = root;
        _abort = transfer.Token.Register(connection.Dispose);
        _response = ReadResponseAsync();
    }

    /// <summary>Gets the existing directory that all files must be in.</summary>
    public string Root { get; }

    public static async Task<ArchiveUpload> OpenAsync(DockerServices services, string containerId, string root, ArchiveTransfer transfer)
    {
        ArchiveUpload? upload = null;
        try
        {
            EngineSession session = await services.Access.ConnectAsync(transfer.Token);
            Uri uri = services.Access.GetPlainUri($"v{session.Version}/containers/{containerId}/archive");
            upload = new(await services.Access.OpenConnectionAsync(transfer.Token), root, transfer, services.Time.GetUtcNow());
            string head =
                $"PUT {uri.AbsolutePath}?noOverwriteDirNonDir=1&path={Uri.EscapeDataString(root)} HTTP/1.1\r\nHost: {uri.Authority}\r\n"
                + "Content-Type: application/x-tar\r\nTransfer-Encoding: chunked\r\nConnection: close\r\n\r\n";
            await upload.SendAsync(Encoding.ASCII.GetBytes(head));
            return upload;
        }
        catch (Exception e)
        {
            upload?.Dispose();
            throw transfer.Translate(e);
        }
    }

    /// <summary>Adds a file or directory at an absolute path, which replaces the file's own.</summary>
    public async Task AddAsync(string path, TaskFile file, (uint User, uint Group) owner)
    {
        // The prefix keeps the engine from mistaking a name such as "BZh" for the signature of a compressed archive.
        byte[] name = Encoding.UTF8.GetBytes("./" + path[Root.Length..].TrimStart('/'));
        if (name.Length > NameBytes)
        {
            byte[] longName = [.. CreateHeader("././@LongLink"u8, 'L', name.Length, file, owner), .. name, .. Pad(name.Length)];
            await SendChunkAsync(longName);
        }

        bool isDirectory = file.Kind == TaskFileKind.Directory;
        long length = isDirectory ? 0 : file.Length;
        await SendChunkAsync(CreateHeader(name, isDirectory ? '5' : '0', length, file, owner));
        long left = length;
        while (left > 0)
        {
            int count = await file.Content.ReadAsync(_buffer.AsMemory(0, (int)Math.Min(left, ChunkBytes)), _transfer.Token);
            if (count == 0)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"the content of '{path}' is shorter than {length} bytes");
            }

            await SendChunkAsync(_buffer.AsMemory(0, count));
            left -= count;
        }

        if (length % BlockBytes != 0)
        {
            await SendChunkAsync(Pad(length));
        }
    }

    public async Task CompleteAsync()
    {
        await SendChunkAsync(new byte[2 * BlockBytes]);
        await SendChunkAsync(ReadOnlyMemory<byte>.Empty);
        _transfer.StopStallTimer();
        await CheckResponseAsync();
    }

    public void Dispose()
    {
        _abort.Dispose();
        _connection.Dispose();
    }

    private static byte[] Pad(long length) => new byte[(BlockBytes - (length % BlockBytes)) % BlockBytes];

    // A GNU tar header, whose base-256 numbers have room for any size and ID.
    private byte[] CreateHeader(ReadOnlySpan<byte> name, char type, long length, TaskFile file, (uint User, uint Group) owner)
    {
        byte[] header = new byte[BlockBytes];
        name[..Math.Min(name.Length, NameBytes)].CopyTo(header);
        Put(100, 8, (int)file.Mode & PermissionsAndSticky);
        Put(108, 8, owner.User);
        Put(116, 8, owner.Group);
        Put(124, 12, length);
        Put(136, 12, Math.Max(0, (file.ModifiedAt ?? _now).ToUnixTimeSeconds()));
        header[156] = (byte)type;
        "ustar  "u8.CopyTo(header.AsSpan(257));
        header.AsSpan(148, 8).Fill((byte)' ');
        string checksum = Convert.ToString(header.Sum(static b => (int)b), 8).PadLeft(6, '0') + '\0';
        Encoding.ASCII.GetBytes(checksum).CopyTo(header, 148);
        return header;

        void Put(int offset, int width, long value)
        {
            BinaryPrimitives.WriteInt64BigEndian(header.AsSpan(offset + width - sizeof(long)), value);
            header[offset] |= 0x80;
        }
    }

    private Task SendChunkAsync(ReadOnlyMemory<byte> data) =>
        SendAsync([.. Encoding.ASCII.GetBytes($"{data.Length:x}\r\n"), .. data.Span, (byte)'\r', (byte)'\n']);

    private async Task SendAsync(byte[] data)
    {
        _transfer.StopStallTimer();
        try
        {
            await _connection.WriteAsync(data, _transfer.Token);
        }
        catch (Exception e) when (e is OperationCanceledException || EngineAccess.IsUnreachable(e))
        {
            await CheckResponseAsync();
        }

        _transfer.StartStallTimer();
    }

    private async Task CheckResponseAsync()
    {
        string response = await _response;
        if (response.Split(' ', 3) is not [_, string code, _] || !int.TryParse(code, CultureInfo.InvariantCulture, out int status))
        {
            throw _transfer.Translate(new IOException("it closed the connection during an upload"));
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

// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Rpc.Internal;

/// <content>Transfers bytes and files.</content>
public sealed partial class TaskChannel
{
    private const int MaxPathLength = 4096;

    // Everything except setuid and setgid.
    private const uint ModeMask = 0b001_111_111_111;

    /// <summary>Validates a path that a client wants to read or write.</summary>
    /// <exception cref="SwarmException">The path is invalid (InvalidArgument).</exception>
    public static void CheckPath(string path)
    {
        if (path.Length is 0 or > MaxPathLength || path.Contains('\0', StringComparison.Ordinal) || path.Split('/').Contains(".."))
        {
            throw Invalid(
                $"the path {Quote(path)} must be 1 to {MaxPathLength} characters long and must not contain '..' or a null character"
            );
        }
    }

    /// <summary>Wraps the data frames of a tunnel or an image archive in a stream.</summary>
    /// <remarks>A client's stream owns the channel. A node's does not, because the node has yet to send its result.</remarks>
    public TaskConnection AsConnection() => new TunnelConnection(this, ownsChannel: !_isNode);

    /// <summary>Sends a copy of the bytes, split into data frames as needed.</summary>
    public async Task SendDataAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        while (!data.IsEmpty)
        {
            int length = Math.Min(data.Length, MaxDataBytes);
            await SendAsync(new TaskFrame { Data = ByteString.CopyFrom(data.Span[..length]) }, cancellationToken);
            data = data[length..];
        }
    }

    /// <summary>Sends data frames, and then an end frame.</summary>
    public async Task SendInputAsync(ReadOnlyMemory<byte> input, CancellationToken cancellationToken)
    {
        await SendDataAsync(input, cancellationToken);
        await SendAsync(new TaskFrame { End = true }, cancellationToken);
    }

    /// <summary>Reads what <see cref="SendInputAsync"/> sent.</summary>
    /// <exception cref="SwarmException">The input is too long (InvalidArgument), or the channel has failed.</exception>
    public async Task<ReadOnlyMemory<byte>> ReadInputAsync(int maxBytes, CancellationToken cancellationToken)
    {
        var input = new ArrayBufferWriter<byte>();
        while (await ReadUntilEndAsync(TaskFrame.FrameOneofCase.Data, cancellationToken) is { } frame)
        {
            if (frame.Data.Length > maxBytes - input.WrittenCount)
            {
                throw Invalid($"standard input exceeds the limit of {maxBytes} bytes. Upload it as a file instead");
            }

            input.Write(frame.Data.Span);
        }

        return input.WrittenMemory;
    }

    /// <summary>Sends each file's header and content, and then an end frame.</summary>
    /// <exception cref="SwarmException">A file does not have its declared length (InvalidArgument), or the channel has failed.</exception>
    public async Task SendFilesAsync(IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken)
    {
        byte[]? buffer = null;
        await foreach (TaskFile file in files.WithCancellation(cancellationToken))
        {
            var header = new TaskFileHeader
            {
                Path = file.Path,
                Kind = (uint)file.Kind,
                Length = file.Kind == TaskFileKind.File ? file.Length : 0,
                Mode = (uint)file.Mode,
                ModifiedMs = file.ModifiedAt?.ToUnixTimeMilliseconds() ?? 0,
                LinkTarget = file.LinkTarget ?? "",
                IsUnreadable = file.IsUnreadable,
            };
            await SendAsync(new TaskFrame { File = header }, cancellationToken);
            buffer ??= new byte[MaxDataBytes];
            long left = Request.ListFiles is null ? header.Length : 0;
            while (left > 0)
            {
                int count = await file.Content.ReadAsync(buffer.AsMemory(0, (int)Math.Min(left, buffer.Length)), cancellationToken);
                if (count == 0)
                {
                    throw Invalid($"the file {Quote(file.Path)} is shorter than its declared length of {header.Length} bytes");
                }

                await SendDataAsync(buffer.AsMemory(0, count), cancellationToken);
                left -= count;
            }

            // A running task may append to a file during a download. In an upload, the excess would be lost silently.
            if (!_isNode && await file.Content.ReadAsync(buffer.AsMemory(0, 1), cancellationToken) > 0)
            {
                throw Invalid($"the file {Quote(file.Path)} is longer than its declared length of {header.Length} bytes");
            }
        }

        await SendAsync(new TaskFrame { End = true }, cancellationToken);
    }

    /// <summary>Reads what <see cref="SendFilesAsync"/> sent, skipping unread content. A node also validates each path.</summary>
    /// <exception cref="SwarmException">A file is invalid (InvalidArgument), or the channel has failed.</exception>
    public async IAsyncEnumerable<TaskFile> ReadFilesAsync([EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (await ReadUntilEndAsync(TaskFrame.FrameOneofCase.File, cancellationToken) is { File: { } header })
        {
            var kind = (TaskFileKind)Math.Min(header.Kind, (uint)TaskFileKind.Other);
            if (_isNode)
            {
                CheckPath(header.Path);
            }

            bool isLink =
                kind == TaskFileKind.Other
                && header.LinkTarget.Length is > 0 and < MaxPathLength
                && !header.LinkTarget.Contains('\0', StringComparison.Ordinal);
            if (header.Length < 0 || (kind != TaskFileKind.File && header.Length > 0) || (_isNode && kind == TaskFileKind.Other && !isLink))
            {
                throw Invalid($"cannot copy {Quote(header.Path)}: it must be a directory, a link, or a regular file with a valid length");
            }

            var content = new TaskFileContent(this, Request.ListFiles is null ? header.Length : 0);
            bool hasTime = header.ModifiedMs > 0 && header.ModifiedMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
            yield return new TaskFile(header.Path)
            {
                Kind = kind,
                Length = header.Length,
                Mode = (UnixFileMode)(header.Mode & ModeMask),
                ModifiedAt = hasTime ? DateTimeOffset.FromUnixTimeMilliseconds(header.ModifiedMs) : null,
                Content = content,
                LinkTarget = isLink ? header.LinkTarget : null,
                IsUnreadable = header.IsUnreadable,
            };
            await content.CopyToAsync(Stream.Null, MaxDataBytes, cancellationToken);
        }
    }

    /// <summary>Reads the next frame of a sequence, or null at its end frame.</summary>
    internal async Task<TaskFrame?> ReadUntilEndAsync(TaskFrame.FrameOneofCase expected, CancellationToken cancellationToken)
    {
        TaskFrame frame = await ReadAsync(cancellationToken) ?? throw Broken("the transfer is incomplete");
        if (frame.End)
        {
            return null;
        }

        return frame.FrameCase == expected ? frame : throw Invalid($"expected a {expected} frame, but received {frame.FrameCase}");
    }

    private static SwarmException Invalid(string message) => new(SwarmErrorCode.InvalidArgument, message);

    private static string Quote(string path) => $"'{UntrustedText.Sanitize(UntrustedText.Truncate(path, 256))}'";
}

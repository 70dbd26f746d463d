// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Core;
using Swarm.Guest;

namespace Swarm.Runtime.Docker.Guest;

/// <summary>Transfers files through a guest, which checks paths and permissions.</summary>
internal static class GuestFiles
{
    private const int MaxPathLength = 4096;

    public static async Task WriteAsync(GuestChannel channel, IAsyncEnumerable<TaskFile> files, CancellationToken cancellationToken)
    {
        byte[] buffer = new byte[GuestProtocol.MaxDataBytes];
        int links = 0;
        await foreach (TaskFile file in files.WithCancellation(cancellationToken))
        {
            if (file.LinkTarget is { } target)
            {
                var link = new FileEntry("/", EntryKind.Directory, 0, 0, 0) { LinkPath = CheckPath(file.Path), LinkTarget = target };
                await channel.SendAsync(FrameKind.File, link.Write().Payload, cancellationToken);
                links++;
                continue;
            }

            if (file.Kind == TaskFileKind.Other)
            {
                throw new SwarmException(SwarmErrorCode.InvalidArgument, $"cannot write '{file.Path}': it is not a regular file");
            }

            long length = file.Kind == TaskFileKind.File ? file.Length : 0;
            var entry = new FileEntry(
                CheckPath(file.Path),
                (EntryKind)file.Kind,
                length,
                (long)file.Mode,
                file.ModifiedAt?.ToUnixTimeMilliseconds() ?? 0
            );
            await channel.SendAsync(FrameKind.File, entry.Write().Payload, cancellationToken);
            for (long left = length; left > 0; )
            {
                int count = await file.Content.ReadAsync(buffer.AsMemory(0, (int)Math.Min(left, buffer.Length)), cancellationToken);
                if (count == 0)
                {
                    throw new SwarmException(
                        SwarmErrorCode.InvalidArgument,
                        $"the content of '{file.Path}' is shorter than {length} bytes"
                    );
                }

                await channel.SendAsync(FrameKind.Data, buffer.AsMemory(0, count), cancellationToken);
                left -= count;
            }
        }

        await channel.SendAsync(FrameKind.End, default, cancellationToken);
        if ((await channel.ReadResultAsync(cancellationToken)).Number() < links)
        {
            throw new SwarmException(
                SwarmErrorCode.Unimplemented,
                "the symbolic links were not copied, because an older version created this sandbox. Upload an archive instead"
            );
        }
    }

    public static async IAsyncEnumerable<TaskFile> ReadAsync(
        GuestChannel channel,
        bool hasContent,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        while (await channel.ReadAsync(cancellationToken) is { } frame)
        {
            FileEntry entry =
                frame.Kind == FrameKind.File ? FileEntry.Read(new Reader(frame.Payload)) : throw channel.Unexpected(frame.Kind);
            if (entry.Path.Length > MaxPathLength || entry.LinkTarget.Length > MaxPathLength || entry.Length < 0)
            {
                throw channel.Reject("it described an impossible file");
            }

            long length = entry.Kind == EntryKind.File ? entry.Length : 0;
            bool hasTime = entry.ModifiedMs > 0 && entry.ModifiedMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
            await using var content = new Content(channel, hasContent ? length : 0);
            yield return new TaskFile(entry.Path)
            {
                Kind = (TaskFileKind)entry.Kind,
                Length = length,
                Mode = (UnixFileMode)(entry.Mode & 0b111_111_111),
                ModifiedAt = hasTime ? DateTimeOffset.FromUnixTimeMilliseconds(entry.ModifiedMs) : null,
                Content = content,
                LinkTarget = entry.Kind == EntryKind.Other && entry.LinkTarget.Length > 0 ? entry.LinkTarget : null,
                IsUnreadable = entry.IsUnreadable,
            };
            await content.SkipAsync(cancellationToken);
        }
    }

    public static string CheckPath(string path) =>
        path.Length is 0 or > MaxPathLength || path.Contains('\0', StringComparison.Ordinal) || path.Split('/').Contains("..")
            ? throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                "the path is empty or too long, or contains '..' or a null character"
            )
            : path;

    private sealed class Content(GuestChannel channel, long length) : TaskConnection
    {
        private ReadOnlyMemory<byte> _unread;
        private long _left = length;

        public override bool CanWrite => false;

        public async Task SkipAsync(CancellationToken cancellationToken)
        {
            while (_left > 0)
            {
                await FillAsync(cancellationToken);
            }
        }

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (_unread.IsEmpty && _left > 0)
            {
                await FillAsync(cancellationToken);
            }

            int count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return count;
        }

        public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            throw new NotSupportedException();

        public override Task CompleteWritesAsync(CancellationToken cancellationToken = default) => throw new NotSupportedException();

        private async Task FillAsync(CancellationToken cancellationToken)
        {
            _unread =
                await channel.ReadAsync(cancellationToken) is { Kind: FrameKind.Data } frame && frame.Payload.Length <= _left
                    ? frame.Payload
                    : throw channel.Reject("a file's content did not match its length");
            _left -= _unread.Length;
        }
    }
}

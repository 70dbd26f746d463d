// SPDX-License-Identifier: Apache-2.0
using System.Text;
using System.Text.Unicode;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>An item in a directory tree. Its parent's descriptor is valid until the walk continues.</summary>
/// <param name="Name">The name's bytes, followed by a null.</param>
/// <param name="Path">The path below the root of the walk. Invalid UTF-8 becomes U+FFFD.</param>
/// <param name="IsSkipped">Whether this is a directory that can't be entered.</param>
/// <param name="IsLeaving">Whether this is a directory's second visit, after its contents.</param>
internal readonly record struct TreeItem(int Parent, byte[] Name, string Path, FileStatus Status, bool IsSkipped, bool IsLeaving)
{
    public bool HasValidName => Utf8.IsValid(Name) && !Path.Contains('\uFFFD', StringComparison.Ordinal);
}

/// <summary>Walks a tree through descriptors, so that swapping a directory for a link can't redirect it.</summary>
internal static class TreeWalker
{
    public const int MaxDepth = 128;

    private const int MaxPathLength = 3500;

    /// <summary>Yields an item and then its descendants, down to the given depth.</summary>
    /// <param name="device">If set, directories on other devices count as empty.</param>
    public static IEnumerable<TreeItem> Walk(int parent, byte[] name, int maxDepth, long? device = null)
    {
        var open = new Stack<(TreeItem Item, Descriptor Directory, IEnumerator<byte[]> Names)>();
        try
        {
            string path = "";
            while (true)
            {
                // An item can be deleted at any time.
                if (FileStatus.Of(parent, name) is { } status)
                {
                    bool isEntered =
                        status.Kind == EntryKind.Directory && open.Count < maxDepth && status.Device == (device ?? status.Device);
                    bool isTooDeep = open.Count >= MaxDepth || Encoding.UTF8.GetByteCount(path) > MaxPathLength;
                    Descriptor? directory = isEntered && !isTooDeep ? OpenDirectory(parent, name) : null;
                    var item = new TreeItem(parent, name, path, status, isEntered && directory is null, IsLeaving: false);
                    if (directory is not null)
                    {
                        open.Push((item, directory, ReadNames(directory).GetEnumerator()));
                    }

                    yield return item;
                }

                while (open.Count > 0 && !open.Peek().Names.MoveNext())
                {
                    open.Peek().Directory.Dispose();
                    yield return open.Pop().Item with
                    {
                        IsLeaving = true,
                    };
                }

                if (open.Count == 0)
                {
                    yield break;
                }

                parent = open.Peek().Directory.Fd;
                name = open.Peek().Names.Current;
                path = Path.Join(open.Peek().Item.Path, Encoding.UTF8.GetString(name.AsSpan(..^1)));
            }
        }
        finally
        {
            while (open.Count > 0)
            {
                open.Pop().Directory.Dispose();
            }
        }
    }

    /// <summary>Returns whether a descriptor is in /proc, where the guest's own memory and streams are accessible to itself.</summary>
    public static unsafe bool IsInProc(Descriptor item)
    {
        const long procMagic = 0x9FA0;
        long* status = stackalloc long[16];
        return fstatfs(item.Fd, status) == 0 && status[0] == procMagic;
    }

    public static IEnumerable<byte[]> ReadNames(Descriptor directory)
    {
        const int lengthOffset = 16;
        const int nameOffset = 19;
        byte[] buffer = new byte[4096];
        for (nint count; (count = getdents64(directory.Fd, buffer, buffer.Length)) > 0; )
        {
            for (int at = 0; at < count; at += BitConverter.ToUInt16(buffer, at + lengthOffset))
            {
                byte[] name = buffer[(at + nameOffset)..(Array.IndexOf(buffer, (byte)0, at + nameOffset) + 1)];
                if (!name.AsSpan().SequenceEqual(".\0"u8) && !name.AsSpan().SequenceEqual("..\0"u8))
                {
                    yield return name;
                }
            }
        }
    }

    private static Descriptor? OpenDirectory(int parent, byte[] name)
    {
        Descriptor? directory = Descriptor.Open(parent, name, O_DIRECTORY | O_NOFOLLOW);
        if (directory is not null && IsInProc(directory))
        {
            directory.Dispose();
            return null;
        }

        return directory;
    }
}

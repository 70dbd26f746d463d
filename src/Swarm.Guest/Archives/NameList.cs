// SPDX-License-Identifier: Apache-2.0
using System.Buffers;
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Packs a directory's names, since it can have millions. Each is a mark, the name and a null.</summary>
internal static class NameList
{
    /// <summary>The mark of a name that a restore keeps.</summary>
    public const byte Kept = (byte)'+';

    // An archive can't hold a socket, so its name must not protect an earlier file from deletion.
    private const byte Dropped = (byte)'-';

    public static ReadOnlyMemory<byte> Read(DirectoryCursor cursor)
    {
        const int lengthOffset = 16;
        const int typeOffset = 18;
        const int nameOffset = 19;
        const byte socket = 12;
        var names = new ArrayBufferWriter<byte>();
        nint count;
        while ((count = getdents64(cursor.Fd, Session.Buffer, Session.Buffer.Length)) > 0)
        {
            for (Span<byte> rest = Session.Buffer.AsSpan(0, (int)count); !rest.IsEmpty; )
            {
                Span<byte> name = rest.Slice(nameOffset, rest[nameOffset..].IndexOf((byte)0) + 1);
                if (name is not ([(byte)'.', 0] or [(byte)'.', (byte)'.', 0]))
                {
                    names.Write([rest[typeOffset] == socket ? Dropped : Kept]);
                    names.Write(name);
                }

                rest = rest[BitConverter.ToUInt16(rest[lengthOffset..])..];
            }
        }

        return count == 0 || Errno == ENOENT ? names.WrittenMemory : throw RawPath.Failed("list", cursor.Path);
    }

    /// <summary>Removes the first name from a list, and returns it with its null.</summary>
    public static byte[] Take(ref ReadOnlyMemory<byte> names)
    {
        int length = names.Span.IndexOf((byte)0) + 1;
        if (length < 2)
        {
            throw TarFormat.Invalid("a directory's list of names is damaged");
        }

        byte[] name = names.Span[1..length].ToArray();
        names = names[length..];
        return name;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>Finds groups of the operating system, and gives files to them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static class UserGroup
{
    private const int BufferBytes = 64 * 1024;

    /// <summary>Finds a group.</summary>
    /// <returns>The group id. Null if there is no such group.</returns>
    public static unsafe uint? Find(string name)
    {
        byte[] buffer = new byte[BufferBytes];
        fixed (byte* memory = buffer)
        {
            LibC.GroupEntry entry;
            _ = LibC.getgrnam_r(name, &entry, memory, BufferBytes, out LibC.GroupEntry* found);
            return found != null ? found->Gid : null;
        }
    }

    /// <summary>Whether there is a group with this id.</summary>
    public static unsafe bool Exists(uint id)
    {
        byte[] buffer = new byte[BufferBytes];
        fixed (byte* memory = buffer)
        {
            LibC.GroupEntry entry;
            _ = LibC.getgrgid_r(id, &entry, memory, BufferBytes, out LibC.GroupEntry* found);
            return found != null;
        }
    }

    /// <summary>Sets the group of a file. Does not follow a symbolic link.</summary>
    /// <exception cref="IOException">The file does not exist, or this program may not give it to the group.</exception>
    public static void SetGroup(string path, uint group)
    {
        const uint Unchanged = uint.MaxValue;
        if (LibC.fchownat(LibC.CurrentDirectory, in LibC.ToCString(path)[0], Unchanged, group, Linux.AT_SYMLINK_NOFOLLOW) != 0)
        {
            throw LibC.Failure($"cannot set the group of {path}");
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>Looks up operating system users and groups, and sets group ownership of files.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static class UserGroup
{
    private const int BufferBytes = 64 * 1024;

    /// <summary>Looks up a user by ID if one is given, and otherwise by name.</summary>
    /// <returns>The user's account, or null if it does not exist.</returns>
    public static unsafe (string Name, uint Uid, uint Gid, string Home)? FindUser(string name, uint? uid)
    {
        byte[] buffer = GC.AllocateUninitializedArray<byte>(BufferBytes);
        fixed (byte* memory = buffer)
        {
            LibC.Passwd entry;
            _ = uid is { } id
                ? LibC.getpwuid_r(id, &entry, memory, BufferBytes, out LibC.Passwd* found)
                : LibC.getpwnam_r(name, &entry, memory, BufferBytes, out found);
            if (found == null)
            {
                return null;
            }

            string realName = Marshal.PtrToStringUTF8((nint)found->Name) ?? name;
            string home = Marshal.PtrToStringUTF8((nint)found->Home) ?? "";
            return (realName, found->Uid, found->Gid, home);
        }
    }

    /// <summary>Looks up a group by name.</summary>
    /// <returns>The group ID, or null if the group does not exist.</returns>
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

    /// <summary>Determines whether a group with the specified ID exists.</summary>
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

    /// <summary>Sets a file's group without following a symbolic link.</summary>
    /// <exception cref="IOException">The file does not exist, or the caller is not permitted to assign this group.</exception>
    public static void SetGroup(string path, uint group)
    {
        const uint Unchanged = uint.MaxValue;
        if (LibC.fchownat(LibC.CurrentDirectory, in LibC.ToCString(path)[0], Unchanged, group, Linux.AT_SYMLINK_NOFOLLOW) != 0)
        {
            throw LibC.Failure($"cannot set the group of {path}");
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Reads and writes the metadata of an open file, or of a directory entry that can't be opened, such as a link.</summary>
/// <param name="Name">The entry's name, followed by a null, in which case <paramref name="Fd"/> is its directory.</param>
internal readonly unsafe record struct FileHandle(int Fd, byte[]? Name = null)
{
    // The kernel's limit for a value, and for a list of names.
    private static readonly byte[] Buffer = new byte[64 * 1024];

    // Only new kernels have calls for attributes that take a directory.
    private byte[] ProcPath => [.. RawPath.ToBytes($"/proc/self/fd/{Fd}/"), .. Name!];

    public int SetTime(FileTime time)
    {
        const long omit = (1 << 30) - 2;
        long* times = stackalloc long[] { 0, omit, time.Seconds, time.Nanoseconds };
        return Name is null ? futimens(Fd, times) : utimensat(Fd, Name, times, AT_SYMLINK_NOFOLLOW);
    }

    public Dictionary<string, byte[]> ReadAttributes(string path)
    {
        Dictionary<string, byte[]> attributes = [];
        foreach (string key in ListAttributes(path))
        {
            byte[] name = RawPath.ToName(key);
            nint length = Name is null ? fgetxattr(Fd, name, Buffer, Buffer.Length) : lgetxattr(ProcPath, name, Buffer, Buffer.Length);
            RawPath.Check(length, "read the attributes of", path);
            attributes[key] = Buffer[..(int)length];
        }

        return attributes;
    }

    /// <summary>Sets everything but the time. The owner comes first, because changing it clears capabilities and set-ID bits.</summary>
    public void Apply(TarEntry entry)
    {
        int owned = fchownat(Fd, Name ?? [0], entry.User, entry.Group, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH);
        RawPath.Check(owned, "set the owner of", entry.Path);

        // A directory may have existed, and a new file inherits its directory's default ACL.
        foreach (string key in ListAttributes(entry.Path))
        {
            byte[] name = RawPath.ToName(key);
            RawPath.Check(Name is null ? fremovexattr(Fd, name) : lremovexattr(ProcPath, name), "remove an attribute of", entry.Path);
        }

        foreach ((string key, byte[] value) in entry.Attributes)
        {
            byte[] name = RawPath.ToName(key);
            if (IsPortable(key))
            {
                string action = $"set the attribute {RawPath.Quote(key)} of";
                int result = Name is null ? fsetxattr(Fd, name, value, value.Length, 0) : lsetxattr(ProcPath, name, value, value.Length, 0);
                RawPath.Check(result, action, entry.Path);
            }
        }

        if (entry.Type != TarType.SymbolicLink)
        {
            RawPath.Check(Name is null ? fchmod(Fd, entry.Mode) : fchmodat(Fd, Name, entry.Mode, 0), "set the mode of", entry.Path);
        }

        // A call can succeed without its effect. For example, the kernel drops the setgid bit unless the guest has CAP_FSETID.
        if (!HasOwnerAndMode(entry))
        {
            throw GuestException.FromErrno($"set the owner and mode of {RawPath.Quote(entry.Path)}", EPERM);
        }
    }

    public bool HasOwnerAndMode(TarEntry entry) =>
        FileStatus.Of(Fd, Name) is { } status
        && (status.User, status.Group) == (entry.User, entry.Group)
        && (status.IsLink || (status.Mode & TarEntry.ModeMask) == entry.Mode);

    private static bool IsPortable(string key)
    {
        // Security labels belong to the machine or the container, unlike file capabilities and Samba's ACLs.
        if (key.StartsWith("security.", StringComparison.Ordinal))
        {
            return key is "security.capability" or "security.NTACL";
        }

        // XFS lists each POSIX ACL a second time, in its own format.
        return !key.StartsWith("trusted.SGI_ACL_", StringComparison.Ordinal);
    }

    private string[] ListAttributes(string path)
    {
        nint length = Name is null ? flistxattr(Fd, Buffer, Buffer.Length) : llistxattr(ProcPath, Buffer, Buffer.Length);
        if (length == 0 || (length < 0 && Errno == EOPNOTSUPP))
        {
            return [];
        }

        RawPath.Check(length, "list the attributes of", path);
        return Array.FindAll(RawPath.From(Buffer.AsSpan(0, (int)length - 1)).Split('\0'), IsPortable);
    }
}

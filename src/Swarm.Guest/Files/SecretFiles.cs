// SPDX-License-Identifier: Apache-2.0
using static Swarm.Guest.LibC;

namespace Swarm.Guest;

/// <summary>Writes the secrets that the node couldn't mount. Their tmpfs exists only once the container has started.</summary>
internal static class SecretFiles
{
    private const int DirectoryMode = 0b111_101_101;

    /// <summary>Call this only before any program has started. It uses the guest's own permissions.</summary>
    public static void Write(SecretPart part)
    {
        string action = $"write the secret {part.Path}";
        string[] names = part.Path.Split('/', StringSplitOptions.RemoveEmptyEntries);
        using Descriptor directory = OpenDirectory(names[..^1], action);
        byte[] name = ToNative(names[^1]);
        if (part.Offset == 0)
        {
            _ = unlinkat(directory.Fd, name, 0);
        }

        using Descriptor file = Descriptor.Open(directory.Fd, name, O_WRONLY | O_CREAT | O_NOFOLLOW | O_APPEND)
            ?? throw GuestException.FromErrno(action, Errno);

        // A repeated request replaces what its first attempt wrote.
        Check(ftruncate(file.Fd, part.Offset), action);
        for (ReadOnlySpan<byte> rest = part.Data.Span; !rest.IsEmpty; )
        {
            int count = file.Write(rest);
            rest = count > 0 ? rest[count..] : throw GuestException.FromErrno(action, file.Error);
        }

        Check(fchownat(file.Fd, [0], (uint)part.User, (uint)part.Group, AT_EMPTY_PATH), action);
        Check(fchmod(file.Fd, (int)part.Mode), action);
    }

    // The first two names are the mount point, which the image may reach through a link.
    private static Descriptor OpenDirectory(string[] names, string action)
    {
        Descriptor directory = Descriptor.Open(AT_FDCWD, ToNative("/"), O_PATH) ?? throw GuestException.FromErrno(action, Errno);
        for (int i = 0; i < names.Length; i++)
        {
            using Descriptor parent = directory;
            byte[] name = ToNative(names[i]);
            _ = mkdirat(parent.Fd, name, DirectoryMode);
            directory = Descriptor.Open(parent.Fd, name, O_PATH | O_DIRECTORY | (i < 2 ? 0 : O_NOFOLLOW))
                ?? throw GuestException.FromErrno(action, Errno);
        }

        return directory;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>
/// Manages per-container copies (hard links) of a Unix socket, stored in a directory next to it. A restarted server creates a new socket
/// while containers still have the old one mounted, so <see cref="Renew"/> bind-mounts the new socket over every copy. Containers whose
/// copy is on a shared mount see it immediately.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static class SocketCopies
{
    private const string SharedName = "docker.sock";

    /// <summary>Creates a copy of the socket, replacing any with the same name.</summary>
    /// <param name="socket">The path of the socket.</param>
    /// <param name="name">The name of the copy, which must be a valid file name.</param>
    /// <param name="isShared">
    /// Set to true if the container must mount the copy with <c>rslave</c> propagation, which lets it see replacement sockets.
    /// </param>
    /// <returns>The path of the copy, a hard link that shares the socket's owner and permissions.</returns>
    /// <exception cref="IOException">The copy cannot be created.</exception>
    public static string Create(string socket, string name, out bool isShared)
    {
        string copy = Path.Combine(FolderOf(socket), name);
        Delete(socket, name);
        Directory.CreateDirectory(FolderOf(socket));
        File.CreateHardLink(copy, socket);
        isShared = LibC.IsRoot && IsOnSharedMount(copy);
        return copy;
    }

    /// <summary>Points all copies at a new socket. Call this once the socket is accepting connections.</summary>
    public static void Renew(string socket)
    {
        foreach (string name in GetNames(socket))
        {
            MountOver(Path.Combine(FolderOf(socket), name), socket);
        }
    }

    /// <summary>Gets the path of the copy that all standalone containers share. It exists once <see cref="RenewShared"/> has run.</summary>
    public static string GetSharedPath(string socket) => Path.Combine(socket + ".containers", SharedName);

    /// <summary>Replaces the shared copy, and points the containers that mounted an earlier one at the new socket.</summary>
    /// <remarks>
    /// The engine starts standalone containers on its own, so the path must never be a mount point: a container that mounted it then would
    /// miss the next replacement. The previous copy is therefore renamed, which running containers follow, before it is mounted over.
    /// </remarks>
    /// <returns>True if containers must mount the copy with <c>rslave</c> propagation, which lets them see replacement sockets.</returns>
    /// <exception cref="IOException">The copy cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The user cannot write to the socket's directory.</exception>
    public static bool RenewShared(string socket)
    {
        string copy = GetSharedPath(socket);
        string folder = Path.GetDirectoryName(copy)!;
        Directory.CreateDirectory(folder);
        if (File.Exists(copy))
        {
            File.Move(copy, Path.Combine(folder, Path.GetRandomFileName()));
        }

        File.CreateHardLink(copy, socket);
        string[] oldCopies = Array.FindAll(Directory.GetFiles(folder), file => file != copy);
        HashSet<string> mounted = oldCopies.Length > 0 ? GetMountedNames() : [];
        foreach (string old in oldCopies)
        {
            if (mounted.Contains(Path.GetFileName(old)))
            {
                MountOver(old, socket);
            }
            else
            {
                _ = LibC.umount2(old, LibC.MNT_DETACH);
                File.Delete(old);
            }
        }

        return LibC.IsRoot && IsOnSharedMount(copy);
    }

    /// <summary>Deletes a copy if it exists.</summary>
    /// <exception cref="IOException">The copy cannot be deleted.</exception>
    public static void Delete(string socket, string name)
    {
        string copy = Path.Combine(FolderOf(socket), name);
        if (FileStatus.Get(copy).Kind != FileKind.None)
        {
            _ = LibC.umount2(copy, LibC.MNT_DETACH);
            File.Delete(copy);
        }
    }

    /// <summary>Gets the names of a socket's copies.</summary>
    public static string[] GetNames(string socket) =>
        Directory.Exists(FolderOf(socket)) ? [.. Directory.GetFiles(FolderOf(socket)).Select(static f => Path.GetFileName(f))] : [];

    private static string FolderOf(string socket) => socket + ".tasks";

    // Mounting requires root. Without it, containers must be restarted to pick up the new socket.
    private static void MountOver(string copy, string socket)
    {
        _ = LibC.umount2(copy, LibC.MNT_DETACH);
        _ = LibC.mount(socket, copy, null, Linux.MS_BIND, 0);
    }

    // Gets the names of the files that any process has bind-mounted. The fourth mountinfo field is the mount's source path.
    private static HashSet<string> GetMountedNames()
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        foreach (string process in Directory.GetDirectories("/proc").Where(static p => Path.GetFileName(p).All(char.IsAsciiDigit)))
        {
            try
            {
                names.UnionWith(File.ReadLines($"{process}/mountinfo").Select(static line => Path.GetFileName(line.Split(' ')[3])));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // The process has exited, or is hidden from a user who cannot mount anything anyway.
            }
        }

        return names;
    }

    // Each mountinfo line starts with the mount ID. The optional "shared:N" field means that mount events propagate to other mounts.
    private static bool IsOnSharedMount(string path)
    {
        string id = FormattableString.Invariant($"{FileStatus.Get(path).MountId} ");
        return File.ReadLines("/proc/self/mountinfo")
            .Any(line => line.StartsWith(id, StringComparison.Ordinal) && line.Contains(" shared:", StringComparison.Ordinal));
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>
/// Gives each container its own copy of a unix socket. A server that restarts creates a new socket, but a container keeps the file that it
/// has mounted. So <see cref="Renew"/> mounts the new socket over all copies. A container with a shared copy sees the new socket at once.
/// The copies are in a directory beside the socket.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static class SocketCopies
{
    /// <summary>Creates a copy. Replaces an existing one.</summary>
    /// <param name="socket">The path of the socket.</param>
    /// <param name="name">The name of the copy. It must be a valid file name.</param>
    /// <param name="isShared">True if a container must mount the copy with the propagation <c>rslave</c>, and then sees new sockets.</param>
    /// <returns>The path of the copy. It is the same file as the socket, with the same owner and permissions.</returns>
    /// <exception cref="IOException">The copy cannot be created.</exception>
    public static string Create(string socket, string name, out bool isShared)
    {
        string copy = Path.Combine(FolderOf(socket), name);
        Delete(socket, name);
        Directory.CreateDirectory(FolderOf(socket));
        if (LibC.link(socket, copy) != 0)
        {
            throw LibC.Failure($"cannot create a copy of the socket {socket}");
        }

        isShared = LibC.IsRoot && IsOnSharedMount(copy);
        return copy;
    }

    /// <summary>Lets all copies lead to a new socket. Call it when the new socket accepts connections.</summary>
    public static void Renew(string socket)
    {
        foreach (string name in GetNames(socket))
        {
            // Only root can mount. Without root, the containers need a restart, as with the socket of any other program.
            string copy = Path.Combine(FolderOf(socket), name);
            _ = LibC.umount2(copy, LibC.MNT_DETACH);
            _ = LibC.mount(socket, copy, null, Linux.MS_BIND, 0);
        }
    }

    /// <summary>Deletes a copy. Does nothing if it does not exist.</summary>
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

    /// <summary>Gets the names that belong to a socket and its copies.</summary>
    public static string[] GetNames(string socket) =>
        Directory.Exists(FolderOf(socket)) ? [.. Directory.GetFiles(FolderOf(socket)).Select(static f => Path.GetFileName(f))] : [];

    private static string FolderOf(string socket) => socket + ".tasks";

    // Each line starts with the id of the mount. The optional field "shared:N" means that other mounts receive the changes of this mount.
    private static bool IsOnSharedMount(string path)
    {
        string id = FormattableString.Invariant($"{FileStatus.Get(path).MountId} ");
        return File.ReadLines("/proc/self/mountinfo")
            .Any(line => line.StartsWith(id, StringComparison.Ordinal) && line.Contains(" shared:", StringComparison.Ordinal));
    }
}

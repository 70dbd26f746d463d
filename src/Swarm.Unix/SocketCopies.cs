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
        if (LibC.link(socket, copy) != 0)
        {
            throw LibC.Failure($"cannot create a copy of the socket {socket}");
        }

        isShared = LibC.IsRoot && IsOnSharedMount(copy);
        return copy;
    }

    /// <summary>Points all copies at a new socket. Call this once the socket is accepting connections.</summary>
    public static void Renew(string socket)
    {
        foreach (string name in GetNames(socket))
        {
            // Mounting requires root. Without it, containers must be restarted to pick up the new socket.
            string copy = Path.Combine(FolderOf(socket), name);
            _ = LibC.umount2(copy, LibC.MNT_DETACH);
            _ = LibC.mount(socket, copy, null, Linux.MS_BIND, 0);
        }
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

    // Each mountinfo line starts with the mount ID. The optional "shared:N" field means that mount events propagate to other mounts.
    private static bool IsOnSharedMount(string path)
    {
        string id = FormattableString.Invariant($"{FileStatus.Get(path).MountId} ");
        return File.ReadLines("/proc/self/mountinfo")
            .Any(line => line.StartsWith(id, StringComparison.Ordinal) && line.Contains(" shared:", StringComparison.Ordinal));
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking;

/// <summary>
/// A Linux network namespace, with its own links, addresses, rules and ports. The namespace exists as long as this handle, a process inside
/// it, or its name exists. Names are files in <c>/run/netns</c>, as in <c>ip netns</c>. To create or enter a namespace, the process needs
/// CAP_SYS_ADMIN. Thread-safe.
/// </summary>
public sealed class NetworkNamespace : IDisposable
{
    private const string Folder = "/run/netns";
    private const string CurrentThreadPath = "/proc/thread-self/ns/net";

    // The namespace that this thread entered.
    [ThreadStatic]
    private static NetworkNamespace? _entered;
    private readonly SafeFileHandle _handle;

    private NetworkNamespace(SafeFileHandle handle) => _handle = handle;

    /// <summary>The file descriptor, for messages to the kernel. It is valid until this object is disposed.</summary>
    internal int Descriptor => (int)_handle.DangerousGetHandle();

    // The name of the namespace in the kernel, for example net:[4026531840].
    private string? Inode => new FileInfo(string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{Descriptor}")).LinkTarget;

    /// <summary>Opens the namespace of the calling thread.</summary>
    /// <exception cref="NetlinkException"><c>/proc</c> is not available.</exception>
    public static NetworkNamespace OpenCurrent() => Open(CurrentThreadPath);

    /// <summary>Opens a namespace by its name.</summary>
    /// <param name="name">The name, as in <c>ip netns list</c>.</param>
    /// <exception cref="NetlinkException">There is no namespace with this name.</exception>
    public static NetworkNamespace OpenNamed(string name) => Open(PathOf(name));

    /// <summary>Opens a namespace by its file.</summary>
    /// <param name="path">The path, for example <c>/run/docker/netns/1-abc</c>.</param>
    /// <exception cref="NetlinkException">The file does not exist, or permission was denied.</exception>
    public static NetworkNamespace Open(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        SafeFileHandle handle = LibC.TryOpen(path, Linux.O_RDONLY);
        return handle.IsInvalid ? throw Failed("open the network namespace", path) : new NetworkNamespace(handle);
    }

    /// <summary>Gets the names of all namespaces.</summary>
    /// <returns>The names, as in <c>ip netns list</c>. The order is undefined.</returns>
    public static IReadOnlyList<string> GetNames() =>
        Directory.Exists(Folder) ? [.. Directory.EnumerateFiles(Folder).Select(static f => Path.GetFileName(f))] : [];

    /// <summary>Creates a namespace without a name. It contains only a loopback link, which is down.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public static NetworkNamespace Create() =>
        NamespaceThread.Run(static () =>
            LibC.unshare(Linux.CLONE_NEWNET) < 0 ? throw Failed("create a network namespace", "") : OpenCurrent()
        );

    /// <summary>Creates a namespace with a name. It exists until <see cref="Delete"/> is called.</summary>
    /// <param name="name">The name. It must be a valid file name.</param>
    /// <exception cref="NetlinkException">The name already exists (errno 17), or the kernel rejected the request.</exception>
    public static NetworkNamespace Create(string name)
    {
        string path = PathOf(name);
        Directory.CreateDirectory(Folder);
        ShareFolder();
        try
        {
            new FileStream(path, FileMode.CreateNew).Dispose();
        }
        catch (IOException) when (File.Exists(path))
        {
            throw new NetlinkException(Linux.EEXIST, "create the network namespace", name);
        }

        try
        {
            return NamespaceThread.Run(() =>
            {
                if (LibC.unshare(Linux.CLONE_NEWNET) < 0 || LibC.mount(CurrentThreadPath, path, null, Linux.MS_BIND, 0) < 0)
                {
                    throw Failed("create the network namespace", name);
                }

                return OpenCurrent();
            });
        }
        catch
        {
            File.Delete(path);
            throw;
        }
    }

    /// <summary>
    /// Deletes the name of a namespace. The namespace itself is deleted as soon as no handle and no process uses it. Does nothing if the
    /// name does not exist.
    /// </summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public static void Delete(string name)
    {
        string path = PathOf(name);
        if (File.Exists(path))
        {
            if (LibC.umount2(path, LibC.MNT_DETACH) < 0 && Marshal.GetLastPInvokeError() != Linux.EINVAL)
            {
                throw Failed("delete the network namespace", name);
            }

            File.Delete(path);
        }
    }

    /// <summary>
    /// Runs a function inside the namespace. The function gets its own thread, because a thread of the thread pool would stay in the
    /// namespace. Sockets that the function creates belong to the namespace, but any thread can use them later, also asynchronously.
    /// Processes that the function starts run in the namespace. A nested call runs on the same thread.
    /// </summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="work">The function. It must be synchronous, because code after an <c>await</c> runs outside the namespace.
    /// It must not start tasks or timers, because a new thread of the pool would stay in the namespace.</param>
    /// <returns>The result of the function.</returns>
    /// <exception cref="NetlinkException">
    /// This process cannot enter the namespace. Exceptions of the function are thrown unchanged.
    /// </exception>
    public T Run<T>(Func<T> work)
    {
        ArgumentNullException.ThrowIfNull(work);
        return ReferenceEquals(_entered, this)
            ? work()
            : NamespaceThread.Run(() =>
            {
                if (LibC.setns(_handle, Linux.CLONE_NEWNET) < 0)
                {
                    throw Failed("enter the network namespace", "");
                }

                _entered = this;
                return work();
            });
    }

    /// <summary>Creates another handle of this namespace.</summary>
    internal NetworkNamespace Duplicate() => Run(OpenCurrent);

    /// <summary>Whether another handle refers to the same namespace.</summary>
    internal bool IsSame(NetworkNamespace other) => other.Inode == Inode;

    /// <summary>Whether a file refers to this namespace.</summary>
    internal bool IsAt(string path)
    {
        try
        {
            using NetworkNamespace other = Open(path);
            return IsSame(other);
        }
        catch (NetlinkException)
        {
            return false;
        }
    }

    /// <summary>Whether a namespace with this name exists. A file that remained after a crash of the machine does not count.</summary>
    internal static bool Exists(string name)
    {
        try
        {
            using NetworkNamespace ns = OpenNamed(name);
            ns.Run(static () => { });
            return true;
        }
        catch (NetlinkException)
        {
            return false;
        }
    }

    /// <summary>Runs an action inside the namespace, like <see cref="Run{T}(Func{T})"/>.</summary>
    /// <param name="work">The action. It must be synchronous.</param>
    /// <exception cref="NetlinkException">This process cannot enter the namespace.</exception>
    public void Run(Action work)
    {
        ArgumentNullException.ThrowIfNull(work);
        Run(() =>
        {
            work();
            return true;
        });
    }

    /// <summary>Closes the handle. The namespace continues to exist if something else uses it.</summary>
    public void Dispose() => _handle.Dispose();

    /// <summary>Gets the file of a namespace with a name.</summary>
    internal static string PathOf(string name) =>
        name is { Length: > 0 and < 256 } and not ("." or "..") && !name.Contains('/')
            ? Path.Combine(Folder, name)
            : throw new ArgumentException(
                $"'{name}' is not a valid name for a network namespace: use a file name without slashes, up to 255 characters",
                nameof(name)
            );

    // ip netns mounts this folder on itself when it creates its first namespace. If the folder already contained names, the mount would
    // hide them, and they could not be deleted any more. So the folder is mounted here, in the same way, before the first name is created.
    private static void ShareFolder()
    {
        // The lock is released when the handle is closed.
        using SafeFileHandle folder = LibC.TryOpen(Folder, Linux.O_RDONLY);
        if (folder.IsInvalid || LibC.flock(folder, Linux.LOCK_EX) < 0)
        {
            throw Failed("open the folder of network namespaces", Folder);
        }

        if (LibC.mount("", Folder, "none", Linux.MS_SHARED | Linux.MS_REC, 0) >= 0)
        {
            return;
        }

        // Only a mount point can be shared. EINVAL means that the folder is not one yet, so it is first mounted on itself.
        if (
            Marshal.GetLastPInvokeError() != Linux.EINVAL
            || LibC.mount(Folder, Folder, "none", Linux.MS_BIND | Linux.MS_REC, 0) < 0
            || LibC.mount("", Folder, "none", Linux.MS_SHARED | Linux.MS_REC, 0) < 0
        )
        {
            throw Failed("share the folder of network namespaces", Folder);
        }
    }

    private static NetlinkException Failed(string operation, string target) => new(Marshal.GetLastPInvokeError(), operation, target);
}

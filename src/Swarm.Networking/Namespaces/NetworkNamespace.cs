// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Swarm.Networking.Netlink;
using Swarm.Unix.Internal;

namespace Swarm.Networking;

/// <summary>
/// A handle to a Linux network namespace, which isolates links, addresses, rules and ports. A namespace lives as long as it has an open
/// handle, a process or a name (a file in <c>/run/netns</c>, as with <c>ip netns</c>). Creating or entering another needs CAP_SYS_ADMIN.
/// This type is thread-safe.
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

    /// <summary>The file descriptor to use in netlink messages, valid until this object is disposed.</summary>
    internal int Descriptor => (int)_handle.DangerousGetHandle();

    // The kernel's identifier for the namespace, such as net:[4026531840].
    private string? Inode => new FileInfo(string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{Descriptor}")).LinkTarget;

    /// <summary>Opens the namespace of the calling thread.</summary>
    /// <exception cref="NetlinkException"><c>/proc</c> is not available.</exception>
    public static NetworkNamespace OpenCurrent() => Open(CurrentThreadPath);

    /// <summary>Opens a namespace by name.</summary>
    /// <param name="name">The name, as in <c>ip netns list</c>.</param>
    /// <exception cref="NetlinkException">There is no namespace with this name.</exception>
    public static NetworkNamespace OpenNamed(string name) => Open(PathOf(name));

    /// <summary>Opens a namespace by path.</summary>
    /// <param name="path">The path, for example <c>/run/docker/netns/1-abc</c>.</param>
    /// <exception cref="NetlinkException">The file does not exist, or permission was denied.</exception>
    public static NetworkNamespace Open(string path)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        SafeFileHandle handle = LibC.TryOpen(path, Linux.O_RDONLY);
        return handle.IsInvalid ? throw Failed("open the network namespace", path) : new NetworkNamespace(handle);
    }

    /// <summary>Lists the named namespaces.</summary>
    /// <returns>The names, as in <c>ip netns list</c>. The order is undefined.</returns>
    public static IReadOnlyList<string> GetNames() =>
        Directory.Exists(Folder) ? [.. Directory.EnumerateFiles(Folder).Select(static f => Path.GetFileName(f))] : [];

    /// <summary>Creates an anonymous namespace containing only a loopback link, which is down.</summary>
    /// <exception cref="NetlinkException">The kernel rejected the request.</exception>
    public static NetworkNamespace Create() =>
        NamespaceThread.Run(static () =>
            LibC.unshare(Linux.CLONE_NEWNET) < 0 ? throw Failed("create a network namespace", "") : OpenCurrent()
        );

    /// <summary>Creates a named namespace that persists until <see cref="Delete"/> is called.</summary>
    /// <param name="name">The name, which must be a valid file name.</param>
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
    /// Removes a namespace's name, if it exists. The namespace itself is destroyed once no handle or process refers to it.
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
    /// Runs a function inside the namespace on a dedicated thread, so that no thread pool thread is left there. Sockets and processes that
    /// it creates belong to the namespace, and the sockets can later be used from any thread, including asynchronously. Nested calls run
    /// inline.
    /// </summary>
    /// <typeparam name="T">The type of the result.</typeparam>
    /// <param name="work">
    /// The function to run. It must be synchronous, because code after an <c>await</c> runs outside the namespace. It must not start tasks
    /// or timers, because any thread pool thread spawned as a result would inherit the namespace.
    /// </param>
    /// <returns>The result of the function.</returns>
    /// <exception cref="NetlinkException">
    /// This process cannot enter the namespace. Exceptions thrown by the function propagate unchanged.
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
                    // Without CAP_SYS_ADMIN, the kernel refuses even the namespace that the thread is already in.
                    NetlinkException error = Failed("enter the network namespace", "");
                    if (error.Errno != Linux.EPERM || !IsAt(CurrentThreadPath))
                    {
                        throw error;
                    }
                }

                _entered = this;
                return work();
            });
    }

    /// <summary>Opens another handle to this namespace.</summary>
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

    /// <summary>Checks whether a named namespace exists, ignoring stale files left by a machine crash.</summary>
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
    /// <param name="work">The action to run, which must be synchronous.</param>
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

    /// <summary>Closes the handle. The namespace remains as long as anything else refers to it.</summary>
    public void Dispose() => _handle.Dispose();

    /// <summary>Gets the path of a named namespace.</summary>
    internal static string PathOf(string name) =>
        !string.IsNullOrEmpty(name) && name.Length < 256 && name is not ("." or "..") && !name.Contains('/')
            ? Path.Combine(Folder, name)
            : throw new ArgumentException(
                $"'{name}' is not a valid network namespace name: use a file name without slashes, up to 255 characters",
                nameof(name)
            );

    // "ip netns" bind-mounts this directory onto itself on first use, which would shadow our existing namespace mounts and make them
    // impossible to delete. Set up the same mount before creating any.
    private static void ShareFolder()
    {
        // The lock is released when the handle is closed.
        using SafeFileHandle folder = LibC.TryOpen(Folder, Linux.O_RDONLY);
        if (folder.IsInvalid || LibC.flock(folder, Linux.LOCK_EX) < 0)
        {
            throw Failed("open the network namespace directory", Folder);
        }

        if (LibC.mount("", Folder, "none", Linux.MS_SHARED | Linux.MS_REC, 0) >= 0)
        {
            return;
        }

        // Only mount points can be shared. EINVAL means the directory isn't one yet, so bind-mount it onto itself and retry.
        if (
            Marshal.GetLastPInvokeError() != Linux.EINVAL
            || LibC.mount(Folder, Folder, "none", Linux.MS_BIND | Linux.MS_REC, 0) < 0
            || LibC.mount("", Folder, "none", Linux.MS_SHARED | Linux.MS_REC, 0) < 0
        )
        {
            throw Failed("share the network namespace directory", Folder);
        }
    }

    private static NetlinkException Failed(string operation, string target) => new(Marshal.GetLastPInvokeError(), operation, target);
}

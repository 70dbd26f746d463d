// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // A network namespace belongs to a thread, so code inside a namespace needs its own thread.
using System.ComponentModel;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>
/// Runs code that enters a network namespace on a dedicated thread, so that no thread pool thread is left in that namespace. This class is
/// thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static class NamespaceThread
{
    // Threads inherit their creator's namespace. .NET starts its socket and signal threads lazily, and those in turn create thread pool
    // threads, so force them to start before any code switches namespaces.
    static NamespaceThread()
    {
        if (OperatingSystem.IsLinux())
        {
            new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified).Dispose();
            PosixSignalRegistration.Create(PosixSignal.SIGCONT, static _ => { }).Dispose();
        }
    }

    /// <summary>
    /// Runs a synchronous function on a new thread and waits for the result. Exceptions propagate to the caller unchanged.
    /// </summary>
    public static T Run<T>(Func<T> work)
    {
        T result = default!;
        ExceptionDispatchInfo? error = null;
        var thread = new Thread(() =>
        {
            try
            {
                result = work();
            }
            catch (Exception e)
            {
                error = ExceptionDispatchInfo.Capture(e);
            }
        })
        {
            IsBackground = true,
            Name = "network namespace",
        };
        thread.Start();
        thread.Join();
        error?.Throw();
        return result;
    }

    /// <summary>Runs a synchronous function in the network namespace at the specified path, such as <c>/proc/12/ns/net</c>.</summary>
    /// <exception cref="IOException">This process cannot enter the namespace.</exception>
    public static T RunIn<T>(string path, Func<T> work) =>
        Run(() =>
        {
            using SafeFileHandle handle = LibC.TryOpen(path, Linux.O_RDONLY);
            if (handle.IsInvalid || LibC.setns(handle, Linux.CLONE_NEWNET) < 0)
            {
                throw new IOException($"cannot enter the network namespace {path}: {Marshal.GetLastPInvokeErrorMessage()}");
            }

            return work();
        });
}

// SPDX-License-Identifier: Apache-2.0
#pragma warning disable RS0030 // A network namespace belongs to a thread, so code inside a namespace needs its own thread.
using System.ComponentModel;
using System.Net.Sockets;
using System.Runtime.ExceptionServices;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;
using Microsoft.Win32.SafeHandles;

namespace Swarm.Unix.Internal;

/// <summary>Runs code that enters a network namespace. A thread of the thread pool would stay in the namespace. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
[SupportedOSPlatform("linux")]
public static class NamespaceThread
{
    // A new thread is in the namespace of the thread that starts it. .NET starts its threads for sockets and signals when they are first needed,
    // and they start threads of the pool. So they must exist before any code runs in another namespace.
    static NamespaceThread()
    {
        if (OperatingSystem.IsLinux())
        {
            new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified).Dispose();
            PosixSignalRegistration.Create(PosixSignal.SIGCONT, static _ => { }).Dispose();
        }
    }

    /// <summary>Runs a synchronous function on a new thread, and waits for its result. Its exceptions are thrown unchanged.</summary>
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

    /// <summary>Runs a synchronous function in the network namespace with this file, such as <c>/proc/12/ns/net</c>.</summary>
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

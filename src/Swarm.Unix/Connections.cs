// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.IO.Pipes;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>Operations on connections that differ between the operating systems. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static unsafe partial class Connections
{
    private const int Tcp = 6;

    // TCP_USER_TIMEOUT of Linux, TCP_MAXRT of Windows, and TCP_RXT_CONNDROPTIME of macOS.
    private const int LinuxMilliseconds = 18;
    private const int WindowsSeconds = 5;
    private const int MacOSSeconds = 0x80;

    private const int IoPending = 997;

    /// <summary>
    /// Ends a TCP connection if sent data is not acknowledged for some time. Otherwise, the system repeats the data for minutes. On Linux,
    /// this also ends a connection to a program that reads nothing for this time.
    /// </summary>
    public static void LimitRetransmissions(Socket socket, TimeSpan timeout)
    {
        if (OperatingSystem.IsLinux())
        {
            socket.SetRawSocketOption(Tcp, LinuxMilliseconds, BitConverter.GetBytes((int)timeout.TotalMilliseconds));
            return;
        }

        try
        {
            byte[] seconds = BitConverter.GetBytes(Math.Max(1, (int)timeout.TotalSeconds));
            if (OperatingSystem.IsWindows())
            {
                socket.SetRawSocketOption(Tcp, WindowsSeconds, seconds);
            }
            else if (OperatingSystem.IsMacOS())
            {
                socket.SetRawSocketOption(Tcp, MacOSSeconds, seconds);
            }
        }
        catch (SocketException)
        {
            // The system does not have this option. Then keep-alive ends the connection later.
        }
    }

    /// <summary>Reports to the other side that no more data follows. The other direction stays open.</summary>
    /// <param name="connection">A <see cref="NetworkStream"/>, an <see cref="SslStream"/> or a <see cref="PipeStream"/>.</param>
    public static Task EndOutputAsync(Stream connection)
    {
        switch (connection)
        {
            case SslStream encrypted:
                return encrypted.ShutdownAsync();
            case PipeStream pipe when OperatingSystem.IsWindows():
                WriteEmptyMessage(pipe);
                break;
            case PipeStream pipe:
                // On Unix, a named pipe of .NET is a socket.
                using (var socket = new Socket(new SafeSocketHandle(pipe.SafePipeHandle.DangerousGetHandle(), ownsHandle: false)))
                {
                    socket.Shutdown(SocketShutdown.Send);
                }

                break;
            default:
                ((NetworkStream)connection).Socket.Shutdown(SocketShutdown.Send);
                break;
        }

        return Task.CompletedTask;
    }

    // A pipe cannot close one direction. Docker treats an empty message as the end, but .NET does not send empty messages.
    [SupportedOSPlatform("windows")]
    private static void WriteEmptyMessage(PipeStream pipe)
    {
        using var done = new ManualResetEvent(initialState: false);

        // The lowest bit keeps the result away from the completion port of .NET, which does not know this write.
        var overlapped = new NativeOverlapped { EventHandle = done.SafeWaitHandle.DangerousGetHandle() | 1 };
        byte nothing = 0;
        if (WriteFile(pipe.SafePipeHandle, &nothing, 0, null, &overlapped) != 0)
        {
            return;
        }

        if (Marshal.GetLastPInvokeError() != IoPending)
        {
            throw new IOException($"cannot write to the pipe: {Marshal.GetLastPInvokeErrorMessage()}");
        }

        // The system writes to the structure until the write has ended.
        done.WaitOne();
    }

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int WriteFile(SafeHandle file, byte* buffer, int length, int* written, NativeOverlapped* overlapped);
}

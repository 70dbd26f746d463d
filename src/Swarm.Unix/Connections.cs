// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.IO.Pipes;
using System.Net.Security;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Unix.Internal;

/// <summary>Provides connection operations that require platform-specific code. This class is thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static unsafe partial class Connections
{
    private const int Tcp = 6;

    // TCP_USER_TIMEOUT on Linux, TCP_MAXRT on Windows, and TCP_RXT_CONNDROPTIME on macOS.
    private const int LinuxMilliseconds = 18;
    private const int WindowsSeconds = 5;
    private const int MacOSSeconds = 0x80;

    private const int IoPending = 997;

    /// <summary>
    /// Configures a TCP connection to drop when sent data is not acknowledged within the timeout, instead of retransmitting for minutes. On
    /// Linux, it also drops if the peer stops reading for that long.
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
            // The option is unsupported, so rely on keep-alive to drop the connection eventually.
        }
    }

    /// <summary>Half-closes the connection, signaling end of stream to the peer while still allowing reads.</summary>
    /// <param name="connection">A <see cref="NetworkStream"/>, an <see cref="SslStream"/> or a <see cref="PipeStream"/>.</param>
    public static Task HalfCloseAsync(Stream connection)
    {
        switch (connection)
        {
            case SslStream encrypted:
                return encrypted.ShutdownAsync();
            case PipeStream pipe when OperatingSystem.IsWindows():
                WriteEmptyMessage(pipe);
                break;
            case PipeStream pipe:
                // On Unix, .NET implements named pipes as sockets.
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

    // Pipes cannot be half-closed. Docker treats an empty message as EOF, but .NET skips empty writes, so call WriteFile directly.
    [SupportedOSPlatform("windows")]
    private static void WriteEmptyMessage(PipeStream pipe)
    {
        using var done = new ManualResetEvent(initialState: false);

        // Setting the low bit suppresses the notification to .NET's I/O completion port, which is not expecting this write.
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

        // The overlapped structure must remain valid until the write completes.
        done.WaitOne();
    }

    [SupportedOSPlatform("windows")]
    [LibraryImport("kernel32", SetLastError = true)]
    private static partial int WriteFile(SafeHandle file, byte* buffer, int length, int* written, NativeOverlapped* overlapped);
}

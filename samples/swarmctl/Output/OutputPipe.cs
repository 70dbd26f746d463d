// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Samples.Swarmctl;

/// <summary>Detects a broken output pipe, as in <c>swarmctl events | head -n 1</c>.</summary>
internal static partial class OutputPipe
{
    private const int StandardOutput = 1;

    // POLLERR | POLLHUP
    private const int Closed = 8 | 16;

    /// <summary>
    /// Checks whether the reader of standard output has gone away. .NET ignores broken-pipe errors on the console, so streaming commands
    /// must poll for this.
    /// </summary>
    /// <returns>True if the other end of the pipe is closed. False for files and terminals, and on Windows.</returns>
    public static bool IsClosed()
    {
        if (OperatingSystem.IsWindows())
        {
            return false;
        }

        // struct pollfd { int fd; short events; short revents; }
        short[] fields = new short[4];
        MemoryMarshal.Cast<short, int>(fields.AsSpan())[0] = StandardOutput;
        return Poll(ref fields[0], count: 1, timeout: 0) > 0 && (fields[3] & Closed) != 0;
    }

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref short fields, nuint count, int timeout);
}

// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using System.Runtime.Versioning;

namespace Swarm.Samples.Swarmctl;

/// <summary>The pipe that is the standard output of a command such as <c>swarmctl events | head -n 1</c>.</summary>
internal static partial class OutputPipe
{
    private const int StandardOutput = 1;

    // The results POLLERR and POLLHUP of the function poll.
    private const int Closed = 8 | 16;

    /// <summary>
    /// Gets whether nobody reads the standard output any longer. .NET ignores the error of such a write, so a command that never ends by itself
    /// must check this.
    /// </summary>
    /// <returns>True if the other end of the pipe is closed. False for files and terminals, and on Windows.</returns>
    public static bool IsClosed()
    {
        if (OperatingSystem.IsWindows())
        {
            return false;
        }

        // The structure has the file as 32 bits, the requested events and the results.
        short[] fields = new short[4];
        MemoryMarshal.Cast<short, int>(fields.AsSpan())[0] = StandardOutput;
        return Poll(ref fields[0], count: 1, timeout: 0) > 0 && (fields[3] & Closed) != 0;
    }

    [UnsupportedOSPlatform("windows")]
    [LibraryImport("libc", EntryPoint = "poll")]
    private static partial int Poll(ref short fields, nuint count, int timeout);
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;

namespace Swarm.Samples.Swarmctl;

/// <summary>The raw standard streams, used to relay I/O to and from processes in tasks.</summary>
/// <param name="Input">Standard input. On a terminal, reads return as soon as any data is available.</param>
/// <param name="Output">Standard output.</param>
/// <param name="Error">Standard error.</param>
/// <param name="HasTerminal">Whether standard input is a terminal.</param>
internal sealed record StandardStreams(Stream Input, Stream Output, Stream Error, bool HasTerminal)
{
    /// <summary>Opens the current process's standard streams.</summary>
    /// <returns>The streams, which stay open until the process exits.</returns>
    public static StandardStreams Open()
    {
        // Bypass .NET's console stream, which line-buffers terminal input.
        bool hasTerminal = !Console.IsInputRedirected;
        Stream input =
            hasTerminal && !OperatingSystem.IsWindows()
                ? new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0)
                : Console.OpenStandardInput();
        return new StandardStreams(input, Console.OpenStandardOutput(), Console.OpenStandardError(), hasTerminal);
    }
}

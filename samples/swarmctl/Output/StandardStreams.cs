// SPDX-License-Identifier: Apache-2.0
using Microsoft.Win32.SafeHandles;

namespace Swarm.Samples.Swarmctl;

/// <summary>The standard input and outputs as bytes, for programs in tasks.</summary>
/// <param name="Input">The standard input. If it is a terminal, each read returns as soon as there are some bytes.</param>
/// <param name="Output">The standard output.</param>
/// <param name="Error">The error output.</param>
/// <param name="HasTerminal">True if the standard input is a terminal.</param>
internal sealed record StandardStreams(Stream Input, Stream Output, Stream Error, bool HasTerminal)
{
    /// <summary>Opens the streams of this process.</summary>
    /// <returns>The streams. They stay open until the process ends.</returns>
    public static StandardStreams Open()
    {
        // The stream of .NET waits for complete lines if the input is a terminal.
        bool hasTerminal = !Console.IsInputRedirected;
        Stream input =
            hasTerminal && !OperatingSystem.IsWindows()
                ? new FileStream(new SafeFileHandle(0, ownsHandle: false), FileAccess.Read, bufferSize: 0)
                : Console.OpenStandardInput();
        return new StandardStreams(input, Console.OpenStandardOutput(), Console.OpenStandardError(), hasTerminal);
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;

namespace Swarm.Kernel.Tests;

/// <summary>Runs system tools, so that their output can be compared with the clients' results.</summary>
internal static class Programs
{
    /// <summary>Runs a program that must succeed.</summary>
    /// <returns>The lines of its output.</returns>
    public static string[] Output(string program, params string[] arguments)
    {
        using Process process = Process.Start(new ProcessStartInfo(program, arguments) { RedirectStandardOutput = true })!;
        string output = process.StandardOutput.ReadToEnd();
        process.WaitForExit();
        Assert.Equal(0, process.ExitCode);
        return output.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>The exit code and the output of a program.</summary>
public sealed record ToolResult(int ExitCode, string Output, string Error)
{
    /// <summary>Gets the lines of the output, without empty lines.</summary>
    public string[] Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Gets the cells of a table, without its two header lines.</summary>
    public IEnumerable<string[]> Rows => Lines.Skip(2).Select(l => l.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));

    /// <summary>Checks that the program succeeded, and returns this result.</summary>
    /// <exception cref="InvalidOperationException">The program failed.</exception>
    public ToolResult Succeeded() => ExitCode == 0 ? this : throw new InvalidOperationException($"exit code {ExitCode}\n{Output}\n{Error}");
}

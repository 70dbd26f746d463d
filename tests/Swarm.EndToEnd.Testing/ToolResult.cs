// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Testing;

/// <summary>A process's exit code and output.</summary>
public sealed record ToolResult(int ExitCode, string Output, string Error)
{
    /// <summary>Gets the non-empty lines of standard output.</summary>
    public string[] Lines => Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    /// <summary>Gets the output as table rows split into cells, skipping the two header lines.</summary>
    public IEnumerable<string[]> Rows => Lines.Skip(2).Select(l => l.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries));

    /// <summary>Checks that the program succeeded, and returns this result.</summary>
    /// <exception cref="InvalidOperationException">The program failed.</exception>
    public ToolResult Succeeded() => ExitCode == 0 ? this : throw new InvalidOperationException($"exit code {ExitCode}\n{Output}\n{Error}");
}

// SPDX-License-Identifier: Apache-2.0
using System.Collections.ObjectModel;

namespace Swarm.Client;

/// <summary>The result of a run, or of a command in a sandbox. Immutable.</summary>
public sealed class RunResult
{
    private IReadOnlyDictionary<string, byte[]> _files = ReadOnlyDictionary<string, byte[]>.Empty;
    private IReadOnlyDictionary<string, string> _skipped = ReadOnlyDictionary<string, string>.Empty;

    /// <summary>Gets why the program is no longer running.</summary>
    public RunOutcome Outcome { get; init; }

    /// <summary>Gets the exit code, 128 plus the signal number if the program was killed, or -1 if there is none.</summary>
    public int ExitCode { get; init; }

    /// <summary>Gets whether the program exited with code 0.</summary>
    public bool IsSuccess => Outcome == RunOutcome.Exited && ExitCode == 0;

    /// <summary>Gets the explanation for any outcome other than <see cref="RunOutcome.Exited"/>.</summary>
    public string Message { get; init; } = "";

    /// <summary>Gets how long the program ran, excluding scheduling, image pulls and file transfers.</summary>
    public TimeSpan Duration { get; init; }

    /// <summary>Gets the CPU time of the program and its descendants, or null if it wasn't measured. Only containers measure it.</summary>
    /// <remarks>A command can hide a child's CPU time by never waiting for it.</remarks>
    public TimeSpan? CpuTime { get; init; }

    /// <summary>Gets the peak resident memory of the largest process, in bytes, or null if it wasn't measured.</summary>
    /// <remarks>Code can hide a child's memory by never waiting for it.</remarks>
    public long? PeakMemoryBytes { get; init; }

    /// <summary>Gets the standard output.</summary>
    public RunOutput StandardOutput { get; init; } = new();

    /// <summary>Gets the standard error.</summary>
    public RunOutput StandardError { get; init; } = new();

    /// <summary>Gets the collected files by their path in the task. Empty if <see cref="RunResultOptions.OutputDirectory"/> is set.</summary>
    public IReadOnlyDictionary<string, byte[]> Files
    {
        get => _files;
        init => _files = value;
    }

    /// <summary>Gets the paths that were not collected, each with its reason.</summary>
    public IReadOnlyDictionary<string, string> SkippedFiles
    {
        get => _skipped;
        init => _skipped = value;
    }

    /// <summary>Gets the last 64 destinations that a run was refused because of <c>AllowDomains</c>, oldest first.</summary>
    /// <remarks>Empty for a command. Use <see cref="Sandbox.ListRefusedConnectionsAsync"/> instead.</remarks>
    public IReadOnlyList<RefusedConnection> RefusedConnections { get; init; } = [];

    /// <summary>Summarizes the outcome, for logs.</summary>
    /// <returns>One line, without the output.</returns>
    public override string ToString() => Outcome == RunOutcome.Exited ? $"Exited with code {ExitCode}" : $"{Outcome}: {Message}";

    // Only before the result is returned.
    internal void SetFiles(IReadOnlyDictionary<string, byte[]> files, IReadOnlyDictionary<string, string> skipped)
    {
        _files = files;
        _skipped = skipped;
    }
}

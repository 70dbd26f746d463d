// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// Describes what the work of one task must do. The target translates this description for its runtime. The work first writes the lines,
/// then listens on the port. Finally it ends with the exit code, or runs until it is stopped. Immutable.
/// </summary>
public sealed record ConformanceWork
{
    /// <summary>Work that runs until it is stopped.</summary>
    public static ConformanceWork UntilStopped { get; } = new();

    /// <summary>
    /// The lines for standard output, in this order and without line breaks. Needs <see cref="ConformanceFeatures.Logs"/>.
    /// </summary>
    public IReadOnlyList<string> OutputLines { get; init; } = [];

    /// <summary>
    /// The lines for error output, in this order and without line breaks. The work writes them after all <see cref="OutputLines"/>. Needs
    /// <see cref="ConformanceFeatures.Logs"/>.
    /// </summary>
    public IReadOnlyList<string> ErrorLines { get; init; } = [];

    /// <summary>
    /// The TCP port on which the work listens, or reports that it listens. Null for no port. The port status of the task must contain
    /// exactly one port, with this value as target port. The endpoint of the task also contains this port. It is published on the node at
    /// any free port. Needs <see cref="ConformanceFeatures.Ports"/>.
    /// </summary>
    public int? Port { get; init; }

    /// <summary>
    /// The exit code of the work, 0 to 255. Null if the work runs until it is stopped. Needs <see cref="ConformanceFeatures.Exits"/>. With
    /// only <see cref="ConformanceFeatures.Ends"/>, the value is 0 for success or 1 for any error.
    /// </summary>
    public int? ExitCode { get; init; }

    /// <summary>True if the work ignores the stop request. Needs <see cref="ConformanceFeatures.Kill"/>.</summary>
    public bool IgnoresStop { get; init; }

    /// <summary>The grace period before the work is killed. Null uses the default of the runtime.</summary>
    public TimeSpan? StopGracePeriod { get; init; }

    /// <summary>True if the work uses more memory than its limit. Needs <see cref="ConformanceFeatures.Limits"/>.</summary>
    public bool ExceedsMemoryLimit { get; init; }

    /// <summary>The id of a secret that the work uses. Null for no secret. Needs <see cref="ConformanceFeatures.Secrets"/>.</summary>
    public string? SecretId { get; init; }

    /// <summary>
    /// True if the runtime can never run this specification, for example because the program does not exist. Prepare must fail.
    /// </summary>
    public bool CannotBePrepared { get; init; }

    /// <summary>
    /// True if the work first copies its standard input to its standard output. Needs <see cref="ConformanceFeatures.Attach"/> or
    /// <see cref="ConformanceFeatures.Commands"/>, and is combined with <see cref="ErrorLines"/> and <see cref="ExitCode"/>.
    /// </summary>
    public bool EchoesInput { get; init; }

    /// <summary>The relative path of a file to copy to standard output, or null. Needs <see cref="ConformanceFeatures.Files"/>.</summary>
    public string? PrintsFile { get; init; }

    /// <summary>
    /// The relative path at which the work creates a symbolic link to <c>.</c>, or null. Needs <see cref="ConformanceFeatures.Files"/>.
    /// </summary>
    public string? CreatesLink { get; init; }

    /// <summary>
    /// An unpublished TCP port on which the work echoes concurrent connections until end-of-file, or null. Needs
    /// <see cref="ConformanceFeatures.Connections"/>.
    /// </summary>
    public int? EchoPort { get; init; }
}

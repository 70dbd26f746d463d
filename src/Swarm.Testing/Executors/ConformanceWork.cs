// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Testing;

/// <summary>
/// An immutable description of a test workload, which the target translates for its runtime. The workload writes its output, listens on the
/// port, and then either exits or runs until stopped.
/// </summary>
public sealed record ConformanceWork
{
    /// <summary>Gets a workload that runs until stopped.</summary>
    public static ConformanceWork UntilStopped { get; } = new();

    /// <summary>
    /// Gets the lines to write to standard output, in order and without line terminators. Requires <see cref="ConformanceFeatures.Logs"/>.
    /// </summary>
    public IReadOnlyList<string> OutputLines { get; init; } = [];

    /// <summary>
    /// Gets the lines to write to standard error after <see cref="OutputLines"/>, in order and without line terminators. Requires
    /// <see cref="ConformanceFeatures.Logs"/>.
    /// </summary>
    public IReadOnlyList<string> ErrorLines { get; init; } = [];

    /// <summary>
    /// Gets the TCP port the workload listens on (or claims to), or null for none. The task's endpoint publishes it on any free node port,
    /// and its port status must list exactly one port, with this target port. Requires <see cref="ConformanceFeatures.Ports"/>.
    /// </summary>
    public int? Port { get; init; }

    /// <summary>
    /// Gets the exit code, from 0 to 255, or null to run until stopped. Requires <see cref="ConformanceFeatures.Exits"/>. With only
    /// <see cref="ConformanceFeatures.Completion"/>, the value is 0 for success or 1 for any failure.
    /// </summary>
    public int? ExitCode { get; init; }

    /// <summary>Gets whether the workload ignores stop requests. Requires <see cref="ConformanceFeatures.Kill"/>.</summary>
    public bool IgnoresStop { get; init; }

    /// <summary>Gets the grace period before the workload is killed, or null for the runtime's default.</summary>
    public TimeSpan? StopGracePeriod { get; init; }

    /// <summary>Gets whether the workload exceeds its memory limit. Requires <see cref="ConformanceFeatures.Limits"/>.</summary>
    public bool ExceedsMemoryLimit { get; init; }

    /// <summary>Gets the ID of a secret the workload uses, or null for none. Requires <see cref="ConformanceFeatures.Secrets"/>.</summary>
    public string? SecretId { get; init; }

    /// <summary>Gets whether the spec must fail permanently during prepare, for example because the executable does not exist.</summary>
    public bool FailsToPrepare { get; init; }

    /// <summary>
    /// Gets whether the workload first copies standard input to standard output. Requires <see cref="ConformanceFeatures.Attach"/> or
    /// <see cref="ConformanceFeatures.Commands"/>, and is combined with <see cref="ErrorLines"/> and <see cref="ExitCode"/>.
    /// </summary>
    public bool EchoesInput { get; init; }

    /// <summary>
    /// Gets the relative path of a file to copy to standard output, or null. Requires <see cref="ConformanceFeatures.Files"/>.
    /// </summary>
    public string? PrintsFile { get; init; }

    /// <summary>
    /// Gets the relative path at which to create a symbolic link to <c>.</c>, or null. Requires <see cref="ConformanceFeatures.Files"/>.
    /// </summary>
    public string? CreatesLink { get; init; }

    /// <summary>
    /// Gets an unpublished TCP port on which to echo concurrent connections until end-of-file, or null. Requires
    /// <see cref="ConformanceFeatures.Connections"/>.
    /// </summary>
    public int? EchoPort { get; init; }
}

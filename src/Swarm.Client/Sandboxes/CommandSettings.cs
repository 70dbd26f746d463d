// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>The options that every command has.</summary>
public abstract class CommandSettings
{
    private protected CommandSettings(TimeSpan timeout) => Timeout = timeout;

    /// <summary>
    /// Gets or sets an ID of 1 to 256 characters. All calls with the same ID share one command. Default: null, which starts a new command.
    /// </summary>
    /// <remarks>
    /// Once a command's result has been discarded, reusing its ID throws FailedPrecondition. A sandbox remembers 10,000 such IDs. Attaching
    /// with a different terminal size doesn't resize the terminal.
    /// </remarks>
    public string? Id { get; set; }

    /// <summary>Gets the environment variables to add to those of the sandbox.</summary>
    public IDictionary<string, string> Environment { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Gets or sets the working directory. Default: null, which uses the sandbox's.</summary>
    /// <remarks>
    /// If code has removed the sandbox's working directory, the next command creates it again, or fails to start if it can't.
    /// </remarks>
    public string? Directory { get; set; }

    /// <summary>Gets or sets the user name or uid, with an optional <c>:group</c>. Default: null, which uses the sandbox's.</summary>
    public string? User { get; set; }

    /// <summary>Gets or sets how long the command may run before it is killed with all its descendants. Up to 30 days.</summary>
    /// <value>Default: 10 minutes for <see cref="Sandbox.ExecAsync"/>, and 30 days for <see cref="Sandbox.StartAsync"/>.</value>
    public TimeSpan Timeout { get; set; }

    /// <summary>Gets or sets how many bytes of each output stream are kept. Up to 1 GiB. Default: 16 MiB.</summary>
    /// <remarks>The limit also applies to a terminal.</remarks>
    public long MaxOutputBytes { get; set; } = WorkloadBuilder.DefaultMaxOutput;
}

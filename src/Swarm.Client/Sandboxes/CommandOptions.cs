// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="Sandbox.ExecAsync"/>.</summary>
public sealed class CommandOptions
{
    /// <summary>
    /// Gets or sets an ID of 1 to 256 characters. All calls with the same ID share one command. Default: null, which starts a new command.
    /// </summary>
    public string? Id { get; set; }

    /// <summary>Gets or sets the standard input, up to 64 MiB. Default: empty.</summary>
    public ReadOnlyMemory<byte> Input { get; set; }

    /// <summary>Gets the environment variables to add to those of the sandbox.</summary>
    public IDictionary<string, string> Environment { get; } = new SortedDictionary<string, string>(StringComparer.Ordinal);

    /// <summary>Gets or sets the working directory. Default: null, which uses the sandbox's.</summary>
    public string? Directory { get; set; }

    /// <summary>Gets or sets the user name or uid, with an optional <c>:group</c>. Default: null, which uses the sandbox's.</summary>
    public string? User { get; set; }

    /// <summary>Gets or sets how long the command may run before its node kills it. Up to 30 days. Default: 10 minutes.</summary>
    public TimeSpan Timeout { get; set; } = SandboxBuilder.DefaultTimeout;

    /// <summary>Gets or sets how many bytes of each output stream are kept. Up to 1 GiB. Default: 16 MiB.</summary>
    public long MaxOutputBytes { get; set; } = SandboxBuilder.DefaultMaxOutput;

    /// <inheritdoc cref="RunOptions.StandardOutput"/>
    public Stream? StandardOutput { get; set; }

    /// <inheritdoc cref="RunOptions.StandardError"/>
    public Stream? StandardError { get; set; }
}

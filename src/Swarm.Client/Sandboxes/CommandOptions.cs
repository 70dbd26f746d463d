// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="Sandbox.ExecAsync"/>.</summary>
public sealed class CommandOptions() : CommandSettings(WorkloadBuilder.DefaultTimeout)
{
    /// <summary>Gets or sets the standard input, up to 64 MiB. Default: empty.</summary>
    public ReadOnlyMemory<byte> Input { get; set; }

    /// <inheritdoc cref="RunResultOptions.StandardOutput"/>
    public Stream? StandardOutput { get; set; }

    /// <inheritdoc cref="RunResultOptions.StandardError"/>
    public Stream? StandardError { get; set; }
}

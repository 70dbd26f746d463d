// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="SwarmClient.RunAsync(RunBuilder, RunOptions, CancellationToken)"/>.</summary>
public sealed class RunOptions : RunResultOptions
{
    /// <summary>
    /// Gets or sets an ID of 1 to 256 characters. All calls with the same ID share one run. Runs and sandboxes use the same set of IDs.
    /// Default: null, which starts a new run.
    /// </summary>
    public string? Id { get; set; }
}

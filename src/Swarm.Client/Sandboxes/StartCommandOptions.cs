// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Options for <see cref="Sandbox.StartAsync"/>.</summary>
public sealed class StartCommandOptions() : CommandSettings(WorkloadBuilder.MaxDuration)
{
    /// <summary>Gets or sets the size of a terminal, which merges both output streams. Each is from 1 to 65,535. Default: no terminal.</summary>
    public (int Columns, int Rows)? Terminal { get; set; }
}

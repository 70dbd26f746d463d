// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Hosts;

/// <summary>A machine in <see cref="SimulatedHosts"/>.</summary>
internal sealed class HostMachine(int number) : SimulatedMachine($"host-{number}", number)
{
    /// <summary>Gets or sets the networks of the most recently started process.</summary>
    public SimulatedNetworks Networks { get; set; } = null!;

    /// <summary>Gets or sets that process's lease duration.</summary>
    public TimeSpan Lease { get; set; }
}

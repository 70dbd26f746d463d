// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Hosts;

/// <summary>A machine of <see cref="SimulatedHosts"/>.</summary>
internal sealed class HostMachine(int number) : SimulatedMachine($"host-{number}", number)
{
    /// <summary>Gets or sets the networks of the program since its last start.</summary>
    public SimulatedNetworks Networks { get; set; } = null!;

    /// <summary>Gets or sets the lease duration of that program.</summary>
    public TimeSpan Lease { get; set; }
}

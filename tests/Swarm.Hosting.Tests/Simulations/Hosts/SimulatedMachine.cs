// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Agent;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Life;
using Swarm.Raft.Storage;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>A machine of <see cref="SimulatedHosts"/>, with the program since its last start.</summary>
internal sealed class SimulatedMachine(int number)
{
    public string Name { get; } = $"host-{number}";

    public IPAddress Address { get; set; } = IPAddress.Parse($"10.0.0.{number}");

    public TimeSpan ClockOffset { get; set; }

    public bool IsIsolated { get; set; }

    /// <summary>Gets or sets the bytes that the next program can use. Null: no limit.</summary>
    public long? MemoryLimit { get; set; }

    /// <summary>Gets or sets whether the operating system fails when the program requests the addresses of the machine.</summary>
    public bool HidesAddresses { get; set; }

    public Action? OnAddressChanged { get; set; }

    public MachineDirectory Directory { get; set; } = MachineDirectory.Create();

    public SimulatedHost Host { get; set; } = null!;

    public TestNodeHost Program { get; set; } = null!;

    public SimulatedNetworks Networks { get; set; } = null!;

    public SimulatedMeters? Meters { get; set; }

    public Task Started { get; set; } = Task.CompletedTask;

    public SwarmNode Node => Program.Node;

    public int LostLeases => Program.Services.GetRequiredService<ClaimRunner>().LostLeases;

    public bool IsOff => Host.Crashed;

    /// <summary>Gets whether the program can respond to a request.</summary>
    public bool Responds => !IsOff && Host.PausedUntil <= Host.Loop.Now;

    public HealthCheckResult Health => SwarmNodeHealthCheck.Check(Node.Status, HealthStatus.Unhealthy);
}

/// <summary>The state directory of a node.</summary>
internal sealed record MachineDirectory(SimulatedDisk Disk, InMemoryNodeIdentityStore Identity, InMemoryTaskStateStore Tasks)
{
    public static MachineDirectory Create() => new(new SimulatedDisk(seed: 1), new(), new());

    public MachineDirectory Copy()
    {
        var tasks = new InMemoryTaskStateStore();
        _ = tasks.WriteAsync([.. Tasks.Tasks.Select(static t => new TaskStateWrite(t.Task.Id, t))], CancellationToken.None);
        return new(Disk.Copy(seed: 1), Identity.Copy(), tasks);
    }
}

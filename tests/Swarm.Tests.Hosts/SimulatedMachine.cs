// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Agent;
using Swarm.Hosting;
using Swarm.Hosting.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Raft.Storage;
using Swarm.Testing;

namespace Swarm.Tests.Hosts;

/// <summary>A machine in a <see cref="SimulatedWorld{TMachine}"/> and its most recently started application.</summary>
internal class SimulatedMachine(string name, IPAddress address)
{
    public SimulatedMachine(string name, int number)
        : this(name, IPAddress.Parse($"10.0.0.{number}")) { }

    public string Name => name;

    public IPAddress Address { get; set; } = address;

    /// <summary>Gets or sets <see cref="Address"/> as an endpoint with the node's port.</summary>
    public string Endpoint
    {
        get => $"{Address}:4242";
        set => Address = IPEndPoint.Parse(value).Address;
    }

    /// <summary>Gets or sets how far ahead the wall clock is. The offset persists across restarts.</summary>
    public TimeSpan ClockOffset
    {
        get;
        set
        {
            field = value;
            Host?.ClockOffset = value;
        }
    }

    public bool IsIsolated { get; set; }

    /// <summary>Gets or sets the memory limit in bytes for the next process, or null for no limit.</summary>
    public long? MemoryLimit { get; set; }

    /// <summary>Gets or sets whether checking for a local IP address fails with an operating system error.</summary>
    public bool HidesAddresses { get; set; }

    public Action? OnAddressChanged { get; set; }

    /// <summary>Gets or sets a function that wraps or replaces the transport on the next start.</summary>
    public Func<INodeTransport, INodeTransport> Transport { get; set; } = static transport => transport;

    /// <summary>Gets or sets the manager discovery for the next start, or null to use the node's options.</summary>
    public IManagerDiscovery? Discovery { get; set; }

    /// <summary>Gets or sets the state that survives a restart.</summary>
    public MachineDirectory Directory { get; set; } = MachineDirectory.Create();

    /// <summary>Gets or sets the simulated process, which is null until the first start.</summary>
    public SimulatedHost Host { get; set; } = null!;

    public TestNodeHost Program { get; set; } = null!;

    public SimulatedMeters Meters { get; set; } = new();

    /// <summary>Gets or sets the most recent startup task. It never completes if the machine is turned off during startup.</summary>
    public Task Started { get; set; } = Task.CompletedTask;

    public SwarmNode Node => Program.Node;

    public int LostLeases => Program.Services.GetRequiredService<ClaimRunner>().LostLeases;

    public bool IsOff => Host is not { Crashed: false };

    /// <summary>Gets whether the process is running and not paused.</summary>
    public bool Responds => !IsOff && Host.PausedUntil <= Host.Loop.Now;

    public HealthCheckResult Health => SwarmNodeHealthCheck.Check(Node.Status, HealthStatus.Unhealthy);
}

/// <summary>The state directory of a node.</summary>
internal sealed record MachineDirectory(SimulatedDisk Disk, InMemoryNodeIdentityStore Identity, InMemoryTaskStateStore Tasks)
{
    public const string Path = "/state";

    public Action? OnOpenLog { get; init; }

    public bool KeepsBackup { get; init; }

    public ManagerStateDirectory Manager => new(Path, Disk) { LogOptions = CreateLogOptions, KeepsBackup = KeepsBackup };

    public IReadOnlyList<string> ManagerFiles => [.. Disk.List(Path), .. Disk.List($"{Path}/raft").Where(static file => file != "lock")];

    public static MachineDirectory Create() => new(new SimulatedDisk(seed: 1), new(), new());

    public MachineDirectory Copy()
    {
        var tasks = new InMemoryTaskStateStore();
        _ = tasks.WriteAsync([.. Tasks.Tasks.Select(static t => new TaskStateWrite(t.Task.Id, t))], CancellationToken.None);
        return new(Disk.Copy(seed: 1), Identity.Copy(), tasks) { KeepsBackup = KeepsBackup };
    }

    // The simulated disk keeps all files in memory, so use the smallest segments.
    private RaftDiskOptions CreateLogOptions(string directory)
    {
        OnOpenLog?.Invoke();
        return new RaftDiskOptions { Directory = directory, SegmentBytes = RaftDiskOptions.MinSegmentBytes };
    }
}

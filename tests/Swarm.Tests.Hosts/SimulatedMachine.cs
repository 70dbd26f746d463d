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

/// <summary>A machine of a <see cref="SimulatedWorld{TMachine}"/>, with the program since its last start.</summary>
internal class SimulatedMachine(string name, IPAddress address)
{
    public SimulatedMachine(string name, int number)
        : this(name, IPAddress.Parse($"10.0.0.{number}")) { }

    public string Name => name;

    public IPAddress Address { get; set; } = address;

    /// <summary>Gets or sets <see cref="Address"/>, with the port of a node.</summary>
    public string Endpoint
    {
        get => $"{Address}:4242";
        set => Address = IPEndPoint.Parse(value).Address;
    }

    /// <summary>Gets or sets how far the date is ahead, now and after a restart.</summary>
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

    /// <summary>Gets or sets the bytes that the next program can use. Null: no limit.</summary>
    public long? MemoryLimit { get; set; }

    /// <summary>Gets or sets whether the operating system fails when the program requests the addresses of the machine.</summary>
    public bool HidesAddresses { get; set; }

    public Action? OnAddressChanged { get; set; }

    /// <summary>Gets or sets a function that replaces the transport of the next program.</summary>
    public Func<INodeTransport, INodeTransport> Transport { get; set; } = static transport => transport;

    /// <summary>Gets or sets how the next program finds managers. Null: by its options.</summary>
    public IManagerDiscovery? Discovery { get; set; }

    /// <summary>Gets or sets what survives a restart.</summary>
    public MachineDirectory Directory { get; set; } = MachineDirectory.Create();

    /// <summary>Gets or sets the process. Null before the first start.</summary>
    public SimulatedHost Host { get; set; } = null!;

    public TestNodeHost Program { get; set; } = null!;

    public SimulatedMeters Meters { get; set; } = new();

    /// <summary>Gets or sets the last start. If the machine is turned off before the start has ended, it never ends.</summary>
    public Task Started { get; set; } = Task.CompletedTask;

    public SwarmNode Node => Program.Node;

    public int LostLeases => Program.Services.GetRequiredService<ClaimRunner>().LostLeases;

    public bool IsOff => Host is not { Crashed: false };

    /// <summary>Gets whether the program can respond to a request.</summary>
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

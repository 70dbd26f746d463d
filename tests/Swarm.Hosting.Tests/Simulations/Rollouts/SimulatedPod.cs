// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Hosting.Internal;
using Swarm.Hosting.Tests.Hosts;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>What a platform starts: a version of the application. Each rollout has a new revision.</summary>
internal sealed record PodTemplate(int Revision, int Version, bool CrashesAtStart = false)
{
    public string Secret { get; init; } = PeersTests.Secret;

    public string? PreviousSecret { get; init; }

    public override string ToString() => $"revision {Revision}, version {Version}{(CrashesAtStart ? ", which crashes" : "")}";
}

/// <summary>A host of <see cref="SimulatedPlatform"/>, from its creation to its deletion.</summary>
internal sealed class SimulatedPod(string name, IPAddress address, PodTemplate template, MachineDirectory directory)
{
    public string Name => name;

    public IPAddress Address => address;

    public PodTemplate Template => template;

    public MachineDirectory Directory { get; set; } = directory;

    /// <summary>Gets or sets when the platform starts the program. Null if it has started, or never does.</summary>
    public DateTimeOffset? StartsAt { get; set; }

    /// <summary>Gets or sets when the platform kills the program. Null unless the pod was deleted.</summary>
    public DateTimeOffset? KilledAt { get; set; }

    public SimulatedHost? Host { get; set; }

    public TestNodeHost Program { get; set; } = null!;

    public Life.SimulatedMeters Meters { get; set; } = new();

    public Task Started { get; set; } = Task.CompletedTask;

    public Task? Stopped { get; set; }

    public Task<string> Probe { get; set; } = Task.FromResult("the program has not started");

    public bool IsReady { get; set; }

    public bool IsIsolated { get; set; }

    public bool Runs => Host is { Crashed: false };

    public bool IsDeleted => KilledAt is not null;

    public bool Works => Runs && !IsIsolated && Host!.PausedUntil <= Host.Loop.Now && Host.ClockOffset == TimeSpan.Zero;

    public SwarmNode Node => Program.Node;

    public NodeProbes Probes => Program.Services.GetRequiredService<NodeProbes>();

    public HealthCheckResult Health => SwarmNodeHealthCheck.Check(Node.Status, HealthStatus.Unhealthy);
}

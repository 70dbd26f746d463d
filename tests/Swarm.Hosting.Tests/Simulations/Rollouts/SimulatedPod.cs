// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>What a platform starts: a version of the application. Each rollout has a new revision.</summary>
internal sealed record PodTemplate(int Revision, int Version, bool CrashesAtStart = false)
{
    public string Secret { get; init; } = PeersTests.Secret;

    public string? PreviousSecret { get; init; }

    public override string ToString() => $"revision {Revision}, version {Version}{(CrashesAtStart ? ", which crashes" : "")}";
}

/// <summary>A host of <see cref="SimulatedPlatform"/>, from its creation to its deletion.</summary>
internal sealed class SimulatedPod(string name, IPAddress address, PodTemplate template) : SimulatedMachine(name, address)
{
    public PodTemplate Template => template;

    /// <summary>Gets or sets when the platform starts the program. Null if it has started, or never does.</summary>
    public DateTimeOffset? StartsAt { get; set; }

    /// <summary>Gets or sets when the platform kills the program. Null unless the pod was deleted.</summary>
    public DateTimeOffset? KilledAt { get; set; }

    public Task? Stopped { get; set; }

    public Task<string> Probe { get; set; } = Task.FromResult("the program has not started");

    public bool IsReady { get; set; }

    public bool Runs => !IsOff;

    public bool IsDeleted => KilledAt is not null;

    public bool Works => Responds && !IsIsolated && ClockOffset == TimeSpan.Zero;

    public NodeProbes Probes => Program.Services.GetRequiredService<NodeProbes>();
}

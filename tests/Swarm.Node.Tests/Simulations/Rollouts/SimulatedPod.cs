// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Microsoft.Extensions.DependencyInjection;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>The application version that the platform starts. Each rollout has a new revision.</summary>
internal sealed record PodTemplate(int Revision, int Version, bool CrashesAtStart = false)
{
    public string Secret { get; init; } = PeersTests.Secret;

    public string? PreviousSecret { get; init; }

    public override string ToString() => $"revision {Revision}, version {Version}{(CrashesAtStart ? ", which crashes" : "")}";
}

/// <summary>A host on <see cref="SimulatedPlatform"/>, from creation to deletion.</summary>
internal sealed class SimulatedPod(string name, IPAddress address, PodTemplate template) : SimulatedMachine(name, address)
{
    public PodTemplate Template => template;

    /// <summary>Gets or sets when the platform starts the process. Null if it has already started, or never will.</summary>
    public DateTimeOffset? StartsAt { get; set; }

    /// <summary>Gets or sets when the platform kills the process. Null unless the pod was deleted.</summary>
    public DateTimeOffset? KilledAt { get; set; }

    public Task? Stopped { get; set; }

    public Task<string> Probe { get; set; } = Task.FromResult("the program has not started");

    public bool IsReady { get; set; }

    public bool Runs => !IsOff;

    public bool IsDeleted => KilledAt is not null;

    public bool Works => Responds && !IsIsolated && ClockOffset == TimeSpan.Zero;

    public NodeProbes Probes => Program.Services.GetRequiredService<NodeProbes>();
}

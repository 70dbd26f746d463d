// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>The code that runs the claims of one work on this host.</summary>
internal abstract class ClaimWork(WorkOffer offer)
{
    public static readonly TimeSpan DefaultShutdownGrace = TimeSpan.FromSeconds(5);

    public WorkOffer Offer { get; } = offer;

    public RunRules Rules { get; } = RunRules.Of(ClaimIds.GetKind(offer.Work).GetValueOrDefault());

    /// <summary>Gets or sets the same code under its former names. Set once, during registration.</summary>
    public IReadOnlyList<ClaimWork> Aliases { get; set; } = [];

    /// <summary>Gets whether this host runs the work. Otherwise it only calls it.</summary>
    public virtual bool IsOffered => true;

    /// <summary>Gets the number of runs that can be starting. A run is starting until it calls <see cref="ClaimRunner.OnStarted"/>.</summary>
    public virtual int MaxStarting => Rules.IsJob ? (int)Offer.Concurrency : int.MaxValue;

    /// <summary>Gets the longest time for which a run continues after the host has begun to stop.</summary>
    public virtual TimeSpan ShutdownGrace => TimeSpan.Zero;

    /// <summary>Gets what the health check must say. Called in the mailbox of the runner.</summary>
    public virtual IEnumerable<string> Problems => [];

    /// <summary>Runs a claim. Called in the mailbox of the runner, so it must not block. It handles the exceptions of the application.</summary>
    /// <returns>The report for the leader.</returns>
    public abstract Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner);
}

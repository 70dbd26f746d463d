// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Runs the claims for one piece of registered work on this host.</summary>
internal abstract class ClaimWork(WorkOffer offer)
{
    public static readonly TimeSpan DefaultShutdownGrace = TimeSpan.FromSeconds(5);

    public WorkOffer Offer { get; } = offer;

    public RunRules Rules { get; } = RunRules.Of(ClaimIds.GetKind(offer.Work).GetValueOrDefault());

    /// <summary>Gets or sets the same code under its former names. Set once, during registration.</summary>
    public IReadOnlyList<ClaimWork> Aliases { get; set; } = [];

    /// <summary>Gets whether this host runs the work, rather than only acting as its client.</summary>
    public virtual bool IsOffered => true;

    /// <summary>
    /// Gets the maximum number of concurrently starting runs. A run is starting until it calls <see cref="ClaimRunner.OnStarted"/>.
    /// </summary>
    public virtual int MaxStarting => Rules.IsJob ? (int)Offer.Concurrency : int.MaxValue;

    /// <summary>Gets how long a run may continue after the host begins shutting down.</summary>
    public virtual TimeSpan ShutdownGrace => TimeSpan.Zero;

    /// <summary>Gets the problems to report in the health check. Called on the runner's mailbox.</summary>
    public virtual IEnumerable<string> Problems => [];

    /// <summary>Runs a claim and handles any application exceptions. Called on the runner's mailbox, so it must not block.</summary>
    /// <returns>The report for the leader.</returns>
    public abstract Task<ClaimCommand> RunAsync(ClaimRun run, ClaimRunner runner);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using ProcessOutcome = Swarm.Api.Ext.HostLease.Types.ProcessOutcome;

namespace Swarm.Jobs;

/// <summary>Tracks one lease's claims and its host's capabilities. Not thread-safe.</summary>
internal sealed class HostIndex(HostLease lease)
{
    // A lease's offers never change.
    private readonly Dictionary<string, WorkOffer> _offers = lease.Offers.ToDictionary(static offer => offer.Work, StringComparer.Ordinal);
    private readonly Dictionary<string, int> _loads = new(StringComparer.Ordinal);

    // The prefix keeps a queue's load apart from the other pools.
    private readonly Dictionary<string, string> _queuePools = lease
        .Offers.Where(static offer => ClaimRules.Of(offer.Work).IsJob)
        .ToDictionary(static offer => offer.Work, static offer => "queue/" + offer.GetQueueName(), StringComparer.Ordinal);

    public HostLease Lease { get; set; } = lease;

    /// <summary>Gets the host's job offers by queue name.</summary>
    public ILookup<string, WorkOffer> Queues { get; } =
        lease.Offers.Where(static offer => ClaimRules.Of(offer.Work).IsJob).ToLookup(JobClaims.GetQueueName, StringComparer.Ordinal);

    public HostNode Node { get; set; }

    /// <summary>Gets the schedules that the host declares, by id.</summary>
    public Dictionary<string, (string Work, DeclaredSchedule Schedule)> Schedules { get; } =
        lease
            .Offers.SelectMany(static offer => offer.Schedules, static (offer, schedule) => (offer.Work, Schedule: schedule))
            .DistinctBy(static entry => entry.Schedule.Id)
            .ToDictionary(static entry => entry.Schedule.Id, StringComparer.Ordinal);

    public SortedSet<ClaimEntry> Claims { get; } = new(ClaimEntry.InQueueOrder);

    /// <summary>Gets the claims taken from this lease, tracked until it is known whether the host crashed.</summary>
    public SortedSet<ClaimEntry> Lost { get; } = new(ClaimEntry.InQueueOrder);

    public int SuspectJobs { get; private set; }

    public int IsolatedJobs { get; private set; }

    public int JobsRunningAlone { get; private set; }

    public int OnProbation { get; private set; }

    public int JobsOnProbation { get; private set; }

    /// <summary>Gets the isolated suspects that are on probation here.</summary>
    public HashSet<ClaimEntry> OnTrial { get; } = [];

    /// <summary>Gets the replicas on trial here. Entries outlive a crash, because tasks are replaced before the lease expires.</summary>
    public HashSet<string> ReplicasOnTrial { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// Gets or sets a snapshot of what was running when the lease was lost, since recovering its claims can take several turns.
    /// </summary>
    public HostLoss? Loss { get; set; }

    /// <summary>Gets or sets whether the controller has observed the lease's expiration or release.</summary>
    public bool IsEndKnown { get; set; }

    /// <summary>Gets whether the host is accepting new claims.</summary>
    public bool IsAccepting => Lease is { IsExpired: false, IsStarting: false, IsStopping: false, IsReplaced: false };

    /// <summary>
    /// Gets whether the process crashed or survived. A removed node can no longer report, so it is presumed to have crashed.
    /// </summary>
    public ProcessOutcome ProcessOutcome =>
        Lease switch
        {
            { IsStopping: true } or { IsReleased: true } => ProcessOutcome.Survived,
            { ProcessOutcome: ProcessOutcome.Unknown } when Node.IsRemoved => ProcessOutcome.Crashed,
            _ => Lease.ProcessOutcome,
        };

    /// <summary>Gets whether the lease is no longer in use and may need cleanup.</summary>
    public bool IsAbandoned => Lease.IsExpired || Lease.ProcessOutcome == ProcessOutcome.Survived;

    public bool Offers(WorkIndex work) => !Lease.IsExpired && HasOffer(work);

    public bool HasOffer(WorkIndex work) => _offers.ContainsKey(work.Id);

    public WorkOffer GetOffer(WorkIndex work) => _offers[work.Id];

    public int GetLoad(string pool) => _loads.GetValueOrDefault(pool);

    /// <summary>Gets the pool whose load counts against <see cref="GetCapacity"/>: for a job kind, its queue on this host.</summary>
    public string GetPool(WorkIndex work) => _queuePools.GetValueOrDefault(work.Id) ?? work.Pool;

    public int GetCapacity(WorkIndex work) => work.Rules.IsJob ? (int)_offers[work.Id].Concurrency : int.MaxValue;

    public void Add(ClaimEntry entry)
    {
        Claims.Add(entry);
        AddLoad(entry, 1);
    }

    public void Remove(ClaimEntry entry)
    {
        Claims.Remove(entry);
        AddLoad(entry, -1);
    }

    // A canceled job counts toward the load until its handler exits, but a stopping key does not.
    private void AddLoad(ClaimEntry entry, int sign)
    {
        SuspectJobs += entry is { Suspicions: > 0, Work.Rules.IsJob: true } ? sign : 0;
        IsolatedJobs += entry is { NeedsIsolation: true, Work.Rules.IsJob: true } ? sign : 0;
        JobsRunningAlone += entry.MustRunAlone ? sign : 0;
        JobsOnProbation += entry is { IsOnProbation: true, Work.Rules.IsJob: true } ? sign : 0;
        OnProbation += entry.IsOnProbation ? sign : 0;
        if (entry.NeedsIsolation && entry.IsOnProbation)
        {
            _ = sign > 0 ? OnTrial.Add(entry) : OnTrial.Remove(entry);
        }

        if (!entry.IsStopping || entry.Work.Rules.IsJob)
        {
            _loads[entry.Work.Pool] = GetLoad(entry.Work.Pool) + sign;
        }

        if (_queuePools.TryGetValue(entry.Work.Id, out string? pool))
        {
            _loads[pool] = GetLoad(pool) + sign;
        }
    }
}

/// <summary>What a lost host was running, used to attribute the crash.</summary>
/// <param name="HadTrial">Whether keys, leader-only work or replicas were running in isolation, which makes them the likely cause.</param>
/// <param name="NextTrialSize">The size of the groups in which the prime suspects run next.</param>
/// <param name="Hostname">The machine that was lost. Empty if it is unknown.</param>
internal sealed record HostLoss(bool HadTrial, uint NextTrialSize, string Hostname)
{
    // More groups would find the culprit with fewer crashes, but innocent keys would wait longer for their turn.
    private const int Groups = 8;

    /// <summary>Gets whether several suspect jobs were running, so that the crash does not single out any of them.</summary>
    public bool HadSeveralSuspectJobs { get; private init; }

    public static HostLoss Of(HostIndex host)
    {
        int onTrial = host.OnTrial.Count(static claim => claim is { MustConfirmStart: false, Work.Rules.RunsIndefinitely: true });
        int suspects =
            onTrial > 0 ? onTrial : host.Claims.Count(static claim => claim is { Suspicions: > 0, Work.Rules.RunsIndefinitely: true });
        return new HostLoss(onTrial + host.ReplicasOnTrial.Count > 0, (uint)((suspects + Groups - 1) / Groups), host.Node.Hostname ?? "")
        {
            HadSeveralSuspectJobs =
                host.Claims.Count(static claim => claim is { Suspicions: > 0, MustConfirmStart: false, Work.Rules.IsJob: true }) > 1,
        };
    }
}

/// <summary>The node properties that affect claim placement.</summary>
/// <param name="Availability">Whether an operator has paused or drained the node.</param>
/// <param name="AppearsLost">Whether the managers have lost their connection to it.</param>
/// <param name="AllowsMoves">Whether its work may be rebalanced automatically.</param>
internal readonly record struct HostNode(NodeSpec.Types.Availability Availability, bool AppearsLost, bool AllowsMoves)
{
    public string? Hostname { get; init; }

    public bool IsRemoved { get; private init; }

    public bool IsActive => Availability == NodeSpec.Types.Availability.Active;

    public bool IsDrained => Availability == NodeSpec.Types.Availability.Drain;

    public static HostNode Of(Node? node)
    {
        if (node is null)
        {
            return new HostNode(default, AppearsLost: true, AllowsMoves: true) { IsRemoved = true };
        }

        // A node that was just reserved keeps its lease until it expires.
        NodeSpec.Types.Availability availability = node.IsReservedWorker()
            ? NodeSpec.Types.Availability.Drain
            : node.Spec?.Availability ?? default;
        return new HostNode(availability, node.AppearsLost(), node.AllowsAutomaticMoves())
        {
            Hostname = node.Description?.Hostname is { Length: <= ClaimLimits.MaxNameLength } name ? name : null,
        };
    }
}

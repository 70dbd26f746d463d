// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Jobs;

/// <summary>The manager side of jobs, keys, leader-only work and locks. Create one instance per node.</summary>
/// <remarks>Hosts get it from <c>AddJobs</c>. For a standalone manager, pass it to <see cref="SwarmManagerOptions.AddFeature"/>.</remarks>
[Experimental("SWARM001")]
public sealed class JobsFeature : ManagerFeature
{
    private const AllowedCallers Nodes = AllowedCallers.Worker | AllowedCallers.Manager;
    private const AllowedCallers Readers = Nodes | AllowedCallers.Client | AllowedCallers.ReadOnlyClient;

    private Func<string, bool> _isSingleNodeLease = static _ => false;

    /// <inheritdoc/>
    public override string Name => "jobs";

    /// <inheritdoc/>
    public override bool CopiesObjects => false;

    /// <inheritdoc/>
    public override IReadOnlyList<string> ResourceKinds =>
        [.. BackupKinds, ClaimRecords.LeaseKind, ClaimRecords.SessionKind, HistoryRecords.Kind];

    /// <inheritdoc/>
    public override IReadOnlyList<string> PrivateKinds =>
        [ClaimRecords.ClaimKind, ClaimRecords.ScheduleKind, ClaimRecords.SessionKind, HistoryRecords.Kind];

    /// <inheritdoc/>
    public override IReadOnlyList<string> BackupKinds =>
        [
            ClaimRecords.ClaimKind,
            ClaimRecords.WorkKind,
            ClaimRecords.CountersKind,
            ClaimRecords.ScheduleKind,
            ClaimRecords.BatchKind,
            ClaimRecords.RateUseKind,
            ClaimRecords.QueuePauseKind,
        ];

    /// <inheritdoc/>
    public override IReadOnlyDictionary<string, AllowedCallers> Roles =>
        new Dictionary<string, AllowedCallers>
        {
            ["/swarm.ext.v1.Claims/Renew"] = Nodes,
            ["/swarm.ext.v1.Claims/Follow"] = Nodes,
            ["/swarm.ext.v1.Claims/Write"] = Nodes | AllowedCallers.Client | AllowedCallers.RestrictedClient,
            ["/swarm.ext.v1.Claims/List"] = Readers,
            ["/swarm.ext.v1.Claims/ListWork"] = Readers,
            ["/swarm.ext.v1.Claims/ListSchedules"] = Readers,
            ["/swarm.ext.v1.JobHistory/GetReport"] = Readers,
            ["/swarm.ext.v1.JobHistory/ListCauses"] = Readers,
            ["/swarm.ext.v1.JobHistory/ListJobs"] = Readers,
            ["/swarm.ext.v1.JobHistory/GetJob"] = Readers,
            ["/swarm.ext.v1.JobHistory/ListMatches"] = Readers,
            ["/swarm.ext.v1.JobHistory/ListHosts"] = Readers,
        };

    /// <inheritdoc/>
    public override IReadOnlyList<string> CriticalMethods =>
        ["/swarm.ext.v1.Claims/Renew", "/swarm.ext.v1.Claims/Follow", "/swarm.ext.v1.Claims/Write"];

    /// <inheritdoc/>
    public override IReadOnlyList<string> IdempotentMethods => ["/swarm.ext.v1.Claims/Renew"];

    /// <inheritdoc/>
    public override IReadOnlyList<Func<FeatureContext, IController>> Controllers =>
        [static context => new ClaimController(context.Managers)];

    /// <summary>Unlimited, because loading or deleting millions of jobs takes thousands of turns.</summary>
    public override int MaxBusyTurns => int.MaxValue;

    /// <inheritdoc cref="LeaseRenewals.IsSingleNodeLease"/>
    internal bool IsSingleNodeLease(string leaseId) => _isSingleNodeLease(leaseId);

    /// <inheritdoc/>
    public override async Task CheckJoinAsync(CallInvoker cluster, CallOptions options, long? memoryLimit)
    {
        var budget = new MemoryBudget(memoryLimit);
        if (budget is not { IsLimitedByMemory: true, Memory: { } memory })
        {
            return;
        }

        long bytes;
        try
        {
            ListWorkResponse all = await new Api.Ext.Claims.ClaimsClient(cluster).ListWorkAsync(new(), options);
            bytes = all.Work.Sum(static work => work.Bytes);
        }
        catch (RpcException e) when (e.StatusCode == StatusCode.Unimplemented)
        {
            // SwarmKit's managers have no claims.
            return;
        }

        if (!ClaimSpace.CanHold(budget, bytes))
        {
            throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"this host has too little memory to become a manager. The cluster stores {ClaimSpace.Format(bytes)} of jobs and keys, "
                    + $"but the {ClaimSpace.Format(memory)} available to .NET here has room for only {ClaimSpace.Format(budget.Bytes)}. "
                    + "Give this host as much memory as the other managers, or drain the queues"
            );
        }
    }

    /// <summary>Drops holders and locks, which belong to running hosts.</summary>
    public override Resource? ToBackup(Resource resource)
    {
        if (ClaimRecords.ReadClaim(resource) is not { } claim)
        {
            return resource;
        }

        // Keep a canceled job if other jobs depend on its completion.
        bool mustEnd = claim.Job is { Batch.Length: > 0 } or { HasContinuations: true } or { Next: not null };
        if (!ClaimRules.Of(claim.Work).IsInBackups || (claim.Stop == Stop.Cancel && !mustEnd))
        {
            return null;
        }

        if (claim.State != State.Running && claim.Crashes is not { LostLeaseIds.Count: > 0 })
        {
            return resource;
        }

        claim.State = State.Waiting;
        claim.LeaseId = "";
        claim.Stop = claim.Stop == Stop.Cancel ? Stop.Cancel : Stop.None;
        claim.IsLong = false;
        claim.Crashes?.LostLeaseIds.Clear();
        if (claim.Job is { } job)
        {
            job.Permit = null;
            job.LastRun = job.LastRun is { Outcome: JobRun.Types.Outcome.Running } ? null : job.LastRun;
        }

        return resource.WithPayload(ClaimRecords.Pack(claim));
    }

    /// <inheritdoc/>
    public override IEnumerable<ClusterGauge> CreateGauges() => [WorkMetrics.ClaimCounts];

    /// <inheritdoc/>
    public override IEnumerable<(string Kind, string Subject)> FindProblems(IStoreReader state, IEnumerable<ManagerMember> managers) =>
        WorkMetrics.FindProblems(state, managers);

    /// <inheritdoc/>
    public override long GetRestoreOrder(Resource resource) => ClaimRestore.GetOrder(resource);

    /// <inheritdoc/>
    public override RestoreMerge Merge(Resource stored, Resource restored) => ClaimRestore.Merge(stored, restored);

    /// <inheritdoc/>
    public override void OnRestored(IStoreTransaction tx, IStoreReader backup) => ClaimRestore.AdvanceCounters(tx, backup);

    /// <inheritdoc/>
    public override FeatureWarmup? CreateWarmup(FeatureCaller caller)
    {
        ArgumentNullException.ThrowIfNull(caller);
        return new JobWarmup(caller).Create();
    }

    /// <inheritdoc/>
    public override void Configure(FeatureContext context)
    {
        ILogger logger = context.Loggers.CreateLogger<ClaimService>();
        IMailboxFactory mailboxes = context.Mailboxes;

        // A flood of claims must not delay a renewal, so the leases have their own mailbox.
        var leases = new LeaseRenewals(context, mailboxes.CreateDedicated("leases"), context.ConfirmLeadershipAsync, logger);
        var service = new ClaimService(context, leases, mailboxes.CreateDedicated("claims"), context.ReadAsync, logger);
        _isSingleNodeLease = leases.IsSingleNodeLease;
        context.AddBackgroundWork(leases.Start, leases.DisposeAsync);
        context.AddBackgroundWork(service.Start, service.DisposeAsync);
        context.AddService(Api.Ext.Claims.BindService(service));
        context.AddService(
            JobHistory.BindService(new JobHistoryService(service, context, mailboxes.Create("job-history"), context.ReadAsync))
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Jobs;

/// <summary>The manager side of jobs, keys, leader-only work and locks. Create one instance per node.</summary>
/// <remarks>Hosts get it from <c>AddJobs</c>. For a standalone manager, pass it to <see cref="SwarmManagerOptions.AddFeature"/>.</remarks>
public sealed class JobsFeature : ManagerFeature
{
    private const AllowedCallers Nodes = AllowedCallers.Worker | AllowedCallers.Manager;
    private const AllowedCallers Writers = Nodes | AllowedCallers.Client | AllowedCallers.RestrictedClient;
    private const AllowedCallers Readers = Nodes | AllowedCallers.Client | AllowedCallers.ReadOnlyClient;

    private Func<string, bool> _isSingleNodeLease = static _ => false;

    /// <inheritdoc/>
    public override string Name => "jobs";

    /// <inheritdoc/>
    public override void Configure(FeatureBuilder builder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        builder.AddKind(ClaimRecords.ClaimKind);
        builder.AddKind(ClaimRecords.ScheduleKind);
        builder.AddKind(ClaimRecords.WorkKind, isPrivate: false);
        builder.AddKind(ClaimRecords.CountersKind, isPrivate: false);
        builder.AddKind(ClaimRecords.BatchKind, isPrivate: false);
        builder.AddKind(ClaimRecords.RateUseKind, isPrivate: false);
        builder.AddKind(ClaimRecords.QueuePauseKind, isPrivate: false);
        builder.AddKind(ClaimRecords.LeaseKind, isBackedUp: false, isPrivate: false);
        builder.AddKind(ClaimRecords.SessionKind, isBackedUp: false);
        builder.AddKind(HistoryRecords.Kind, isBackedUp: false);

        var read = new MethodPolicy(Readers) { IsRead = true };
        builder.AddMethod("/swarm.ext.v1.Claims/Renew", new(Nodes) { IsCritical = true, IsIdempotent = true });
        builder.AddMethod("/swarm.ext.v1.Claims/Follow", new(Nodes) { IsCritical = true });
        builder.AddMethod("/swarm.ext.v1.Claims/Write", new(Writers) { IsCritical = true });
        builder.AddMethod("/swarm.ext.v1.Claims/List", read);
        builder.AddMethod("/swarm.ext.v1.Claims/ListWork", read);
        builder.AddMethod("/swarm.ext.v1.Claims/ListSchedules", read);
        builder.AddMethod("/swarm.ext.v1.JobHistory/GetReport", read);
        builder.AddMethod("/swarm.ext.v1.JobHistory/ListCauses", read);
        builder.AddMethod("/swarm.ext.v1.JobHistory/ListJobs", read);
        builder.AddMethod("/swarm.ext.v1.JobHistory/GetJob", read);
        builder.AddMethod("/swarm.ext.v1.JobHistory/ListMatches", read);
        builder.AddMethod("/swarm.ext.v1.JobHistory/ListHosts", read);

        // Loading or deleting millions of jobs takes thousands of turns.
        builder.AddController(static context => new ClaimController(context.Managers), maxBusyTurns: int.MaxValue);
        builder.CopiesObjects = false;
        builder.OnStarting = AddServices;
        builder.CheckJoin = CheckJoinAsync;
        builder.CreateWarmup = static caller => new JobWarmup(caller).Create();

        builder.ToBackup = ToBackup;
        builder.GetRestoreOrder = ClaimRestore.GetOrder;
        builder.Merge = ClaimRestore.Merge;
        builder.OnRestored = ClaimRestore.AdvanceCounters;

        builder.AddGauge(WorkMetrics.ClaimCounts);
        builder.FindProblems = WorkMetrics.FindProblems;
    }

    /// <inheritdoc cref="LeaseRenewals.IsSingleNodeLease"/>
    internal bool IsSingleNodeLease(string leaseId) => _isSingleNodeLease(leaseId);

    private static async Task CheckJoinAsync(CallInvoker cluster, CallOptions options, long? memoryLimit)
    {
        var budget = new MemoryBudget(memoryLimit);
        if (!budget.IsLimitedByMemory || budget.Memory is not { } memory)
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
    private static Resource? ToBackup(Resource resource)
    {
        if (ClaimRecords.ReadClaim(resource) is not { } claim)
        {
            return resource;
        }

        // Keep a canceled job if other jobs depend on its completion.
        bool mustEnd = claim.Job is not null && (claim.Job.Batch.Length > 0 || claim.Job.HasContinuations || claim.Job.Next is not null);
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
            job.LastRun = job.LastRun?.Outcome == JobRun.Types.Outcome.Running ? null : job.LastRun;
        }

        return resource.WithPayload(ClaimRecords.Pack(claim));
    }

    private void AddServices(FeatureContext context)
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

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Api.Internal;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.Claim.Types.State;
using Stop = Swarm.Api.Ext.Claim.Types.Stop;

namespace Swarm.Manager;

/// <summary>Exclusive work inside applications: keys, jobs, leader-only work and locks.</summary>
internal sealed class ClaimFeature : ManagerFeature
{
    public override IReadOnlyList<string> ResourceKinds =>
        [.. BackupKinds, ClaimRecords.LeaseKind, ClaimRecords.SessionKind, HistoryRecords.Kind];

    public override IReadOnlyList<string> PrivateKinds =>
        [ClaimRecords.ClaimKind, ClaimRecords.ScheduleKind, ClaimRecords.SessionKind, HistoryRecords.Kind];

    public override IReadOnlyList<string> BackupKinds =>
        [
            ClaimRecords.ClaimKind,
            ClaimRecords.WorkKind,
            ClaimRecords.CountersKind,
            ClaimRecords.ScheduleKind,
            ClaimRecords.BatchKind,
            ClaimRecords.RateUseKind,
        ];

    public override IReadOnlyList<Func<IController>> GetControllers(ServiceAdmission admission) =>
        [() => new ClaimController(admission.Managers)];

    // Holders and locks belong to running hosts.
    public override Resource? ToBackup(Resource resource)
    {
        if (ClaimRecords.ReadClaim(resource) is not { } claim)
        {
            return resource;
        }

        // Other jobs can still depend on the end of a cancelled one.
        bool mustEnd = claim.Job is { Batch.Length: > 0 } or { HasFollowers: true } or { Next: not null };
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

        return resource.WithPayload(Payloads.Pack(claim));
    }

    public override long GetRestoreOrder(Resource resource) => ClaimRestore.GetOrder(resource);

    public override RestoreMerge Merge(Resource stored, Resource restored) => ClaimRestore.Merge(stored, restored);

    public override void OnRestored(IStoreTransaction tx, IStoreReader backup) => ClaimRestore.RaiseNumbers(tx, backup);

    public override void AddTo(BuiltInContext manager)
    {
        ILogger logger = manager.CreateLogger<ClaimService>();

        // A flood of claims must not delay a renewal, so the leases have their own mailbox.
        var leases = new LeaseRenewals(
            manager.Writer,
            manager.Statuses,
            manager.CreateVitalMailbox("leases"),
            manager.Group.ConfirmLeadershipAsync,
            logger
        );
        var service = new ClaimService(
            manager.Writer,
            leases,
            manager.Statuses,
            manager.CreateVitalMailbox("claims"),
            manager.Group.ReadAsync,
            logger
        );
        manager.Leases = leases;
        manager.Parts.Add(leases);
        manager.Parts.Add(service);
        manager.LeaderServices.Add(Api.Ext.Claims.BindService(service));
        manager.LeaderServices.Add(
            JobHistory.BindService(
                new JobHistoryService(service, manager.Writer, manager.CreateMailbox("job-history"), manager.Group.ReadAsync)
            )
        );
    }
}

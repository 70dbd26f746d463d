// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;
using ProcessOutcome = Swarm.Api.Ext.HostLease.Types.ProcessOutcome;

namespace Swarm.Jobs;

/// <summary>Creates and updates stored host leases.</summary>
internal static class LeaseWrites
{
    private const int MaxIdLength = 64;

    /// <exception cref="SwarmException">The request is not valid.</exception>
    public static void Validate(RenewLeaseRequest request)
    {
        ClaimErrors.Require(
            request.LeaseId.Length > 0,
            "the lease ID is missing, so this host is incompatible with the leader. Run the same version on both"
        );
        bool isValidId = request.LeaseId.Length <= MaxIdLength && request.LeaseId.All(char.IsAsciiLetterOrDigit);
        ClaimErrors.Require(isValidId, "a lease ID must consist of 1 to 64 letters and digits");
        ClaimErrors.Require(request.Web is null || request.Web.Port is > 0 and <= ushort.MaxValue, "the web server port is not valid");
        ClaimErrors.Require(request.Padding.Length <= ClaimLimits.RenewalPaddingBytes, "the padding is too large");
        if (request.Create is not { } lease)
        {
            return;
        }

        bool isValidDuration = lease.DurationMs > 0 && lease.DurationMs <= ClaimLimits.MaxLeaseDuration.TotalMilliseconds;
        ClaimErrors.Require(isValidDuration, $"a lease can last at most {ClaimLimits.MaxLeaseDuration.TotalSeconds:0} s");
        ClaimErrors.Require(
            lease.LongDurationMs <= ClaimLimits.MaxLongLeaseDuration.TotalMilliseconds,
            "the lease duration for long-running jobs is too long"
        );
        ClaimErrors.Require(
            lease.ProcessId.Length <= MaxIdLength && request.StoppedProcessIds.Count <= ClaimLimits.MaxStoppedProcesses,
            "the process IDs are not valid"
        );
        ClaimErrors.Require(
            request.MinFencingToken is >= 0 and <= ClaimLimits.MaxMinFencingToken,
            "the minimum fencing token is out of range"
        );
        ClaimErrors.Require(
            lease.MaxStorageBytes is 0 or (>= LeaseOptions.LowestStorageBytes and <= LeaseOptions.HighestStorageBytes),
            "the storage limit is out of range"
        );
        ClaimErrors.Require(lease.Offers.Count <= ClaimLimits.MaxOffers, $"a host can have at most {ClaimLimits.MaxOffers} kinds of work");
        int scheduleBytes = lease.Offers.SelectMany(static offer => offer.Schedules).Sum(static schedule => schedule.CalculateSize());
        ClaimErrors.Require(scheduleBytes <= ClaimLimits.MaxDeclaredScheduleBytes, "the host's schedules are too large");
        foreach (WorkOffer offer in lease.Offers)
        {
            int maxShards = ClaimRules.Of(offer.Work).IsKeySet ? ClaimLimits.MaxShards : 0;
            ClaimErrors.Require(ClaimIds.IsValidWork(offer.Work), "the work name is not valid");
            ClaimErrors.Require(
                offer.Concurrency <= ClaimLimits.MaxConcurrency
                    && offer.Shards <= maxShards
                    && offer.KeepFailedMs >= 0
                    && offer.KeepFailedMs <= ClaimLimits.MaxDelay.TotalMilliseconds,
                "a numeric setting of the work is out of range"
            );
            ClaimErrors.Require(IsValid(offer.Limits?.Rate) && IsValid(offer.Limits?.RatePerPartition), "a rate limit is not valid");
            ClaimErrors.Require(offer.Queue.Length == 0 || ClaimIds.IsValidName(WorkKind.Job, offer.Queue), "the queue name is not valid");
            ClaimErrors.Require(offer.RenamedTo.Length == 0 || IsValidRename(offer), "the job kind's new name is not valid");
            ClaimCommandBatch.ValidateSchedules(offer);
        }
    }

    /// <summary>Stores a new lease and registers any work that is new to the cluster.</summary>
    /// <exception cref="SwarmException">The node has too many leases, or work that it offers is still being removed.</exception>
    public static void Create(IStoreTransaction tx, RenewLeaseRequest request, FeatureCaller caller)
    {
        string nodeId = caller.NodeId;
        if (ClaimRecords.FindLease(tx, request.LeaseId) is not null)
        {
            return;
        }

        List<HostLease> earlier = [.. ClaimRecords.GetAllLeases(tx).Where(lease => lease.NodeId == nodeId)];
        // This process holds the lock on the only log, so the previous process has exited. With more nodes, a copy of it could still reach
        // a leader.
        bool endsEarlier = request.IsFirst && caller.IsLocal && !tx.All<Node>().Skip(1).Any();
        if (!endsEarlier && earlier.Count(static lease => !lease.IsExpired) >= ClaimLimits.MaxLeasesPerNode)
        {
            throw new SwarmException(SwarmErrorCode.ResourceExhausted, "this node has too many leases. Wait for some of them to expire");
        }

        foreach (HostLease lease in earlier)
        {
            HostLease replaced = lease.WithIsReplaced(true).WithProcessOutcome(GetProcessOutcome(lease, request));
            replaced.IsExpired |= endsEarlier;
            replaced.IsLongExpired |= endsEarlier;
            if (!replaced.Equals(lease))
            {
                ClaimRecords.Write(tx, replaced);
            }
        }

        var created = new HostLease
        {
            Id = request.LeaseId,
            NodeId = nodeId,
            DurationMs = request.Create.DurationMs,
            LongDurationMs = request.Create.LongDurationMs,
            MaxStorageBytes = request.Create.MaxStorageBytes,
            ProcessId = request.Create.ProcessId,
            Number = request.Create.Number,
            IsStarting = request.IsStarting,
            IsStopping = request.IsStopping,
        };
        Dictionary<string, WorkStatus> known = ClaimRecords.GetAllWork(tx).ToDictionary(static work => work.Work, StringComparer.Ordinal);
        foreach (WorkOffer offer in request.Create.Offers.DistinctBy(static offer => offer.Work))
        {
            AddOffer(tx, created, offer, known);
        }

        ClaimTransaction.Run(tx, claims => created.Position = claims.NextNumber(above: request.MinFencingToken));
        created.SessionId = HostSessions.Open(tx, created);
        ClaimRecords.Write(tx, created);
        DeclareKinds(tx, created);
    }

    /// <summary>Stores a queue that no host has offered yet.</summary>
    /// <exception cref="SwarmException">The cluster has too many kinds of work, or is still removing this queue.</exception>
    public static WorkStatus CreateQueue(IStoreTransaction tx, string id, string nodeId)
    {
        Dictionary<string, WorkStatus> known = ClaimRecords.GetAllWork(tx).ToDictionary(static work => work.Work, StringComparer.Ordinal);
        var sender = new HostLease { NodeId = nodeId };
        AddOffer(tx, sender, new WorkOffer { Work = id }, known);
        return sender.Rejection.Length == 0 ? known[id] : throw new SwarmException(SwarmErrorCode.ResourceExhausted, sender.Rejection);
    }

    /// <summary>Updates a lease unless it has expired or been released.</summary>
    public static void Change(IStoreTransaction tx, string leaseId, Action<HostLease> change)
    {
        if (ClaimRecords.FindLease(tx, leaseId) is { IsExpired: false } lease)
        {
            change(lease);
            ClaimRecords.Write(tx, lease);
        }
    }

    /// <summary>Expires a lease, optionally including its long claims.</summary>
    public static void End(IStoreTransaction tx, string leaseId, bool isLong)
    {
        if (ClaimRecords.FindLease(tx, leaseId) is { IsLongExpired: false } lease && (isLong || !lease.IsExpired))
        {
            ClaimRecords.Write(tx, lease.WithIsExpired(true).WithIsLongExpired(isLong));
        }
    }

    // The controller does this too, but the host's first commands can arrive while it is still loading.
    private static void DeclareKinds(IStoreTransaction tx, HostLease created)
    {
        List<HostLease> leases = [.. ClaimRecords.GetAllLeases(tx)];
        foreach (WorkOffer offer in created.Offers.Where(static offer => ClaimRules.Of(offer.Work).IsJob))
        {
            WorkStatus stored = ClaimRecords.FindWork(tx, offer.Work)!;
            WorkStatus declared = KindDeclarations.Apply(stored, leases, tx);
            if (!declared.Equals(stored))
            {
                ClaimRecords.Write(tx, declared);
            }
        }
    }

    private static bool IsValidRename(WorkOffer offer) =>
        offer.RenamedTo != offer.Work
        && ClaimIds.IsValidWork(offer.RenamedTo)
        && ClaimRules.Of(offer.RenamedTo).IsJob
        && ClaimRules.Of(offer.Work).IsJob;

    private static bool IsValid(QueueLimits.Types.Rate? rate) =>
        rate is null || (rate is { Count: > 0, PeriodMs: > 0 } && rate.PeriodMs <= ClaimLimits.MaxDelay.TotalMilliseconds);

    // Copy to drop unknown fields, which could be arbitrarily large.
    private static QueueLimits? Copy(QueueLimits? limits) =>
        limits is null
            ? null
            : new QueueLimits
            {
                Total = limits.Total,
                PerPartition = limits.PerPartition,
                Rate = Copy(limits.Rate),
                RatePerPartition = Copy(limits.RatePerPartition),
            };

    private static QueueLimits.Types.Rate? Copy(QueueLimits.Types.Rate? rate) =>
        rate is null ? null : new() { Count = rate.Count, PeriodMs = rate.PeriodMs };

    private static ProcessOutcome GetProcessOutcome(HostLease earlier, RenewLeaseRequest request)
    {
        if (earlier.ProcessId == request.Create.ProcessId)
        {
            // A request for a lease that the process has since abandoned can arrive late.
            return earlier.Number < request.Create.Number ? ProcessOutcome.Survived : earlier.ProcessOutcome;
        }

        return earlier.ProcessOutcome == ProcessOutcome.Survived || request.StoppedProcessIds.Contains(earlier.ProcessId)
            ? ProcessOutcome.Survived
            : ProcessOutcome.Crashed;
    }

    private static void AddOffer(IStoreTransaction tx, HostLease lease, WorkOffer offer, Dictionary<string, WorkStatus> known)
    {
        if (known.GetValueOrDefault(offer.Work) is { IsRemoved: true })
        {
            // Accepting the offer would run some of the removed jobs. The host will retry.
            throw new SwarmException(SwarmErrorCode.Unavailable, $"the leader is still removing {ClaimIds.Describe(offer.Work)}");
        }

        if (FindRejection(offer, lease.NodeId, known) is { } rejection)
        {
            lease.Rejection = rejection;
            return;
        }

        lease.Offers.Add(
            new WorkOffer
            {
                Work = offer.Work,
                Queue = offer.Queue.ToLowerInvariant(),
                RenamedTo = offer.RenamedTo,
                Concurrency = offer.Concurrency,
                Schedules = { offer.Schedules },
                Limits = Copy(offer.Limits),
                MaxConcurrency = offer.MaxConcurrency,
                Shards = offer.Shards,
                KeepFailedMs = offer.KeepFailedMs,
            }
        );
        if (!known.TryGetValue(offer.Work, out WorkStatus? work))
        {
            known[offer.Work] = work = new WorkStatus
            {
                Work = offer.Work,
                Shards = offer.Shards,
                Creator = lease.NodeId,
            };
            ClaimRecords.Write(tx, work);
        }

        if (offer.HandlesFailures && !work.HandlesFailures)
        {
            ClaimRecords.Write(tx, work.WithHandlesFailures(true));
        }
    }

    private static string? FindRejection(WorkOffer offer, string nodeId, Dictionary<string, WorkStatus> known)
    {
        if (known.TryGetValue(offer.Work, out WorkStatus? work))
        {
            // With different shard counts, two hosts could own the same item.
            return work.Shards == offer.Shards
                ? null
                : $"{ClaimIds.Describe(offer.Work)} has {work.Shards} shards, but this host has {offer.Shards}. Use the same number, or a new name";
        }

        // A node can create work only while at least as much room remains for other nodes.
        bool hasRoom = known.Values.Count(other => other.Creator == nodeId) < ClaimLimits.MaxWork - known.Count;
        return hasRoom ? null : $"the cluster has no room for {ClaimIds.Describe(offer.Work)}. Remove unused work, then restart this host";
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>
/// Stores leases, work, claims and related job records as resources. Ids are derived from content, so commands need no index.
/// </summary>
internal static class ClaimRecords
{
    public const string ClaimKind = "swarm.ext.v1.claim";
    public const string WorkKind = ClaimIds.WorkResourceKind;
    public const string LeaseKind = "swarm.ext.v1.host-lease";
    public const string SessionKind = "swarm.ext.v1.host-session";
    public const string CountersKind = "swarm.ext.v1.claim-counters";
    public const string ScheduleKind = "swarm.ext.v1.job-schedule";
    public const string BatchKind = "swarm.ext.v1.job-batch";
    public const string RateUseKind = "swarm.ext.v1.rate-use";
    public const string QueuePauseKind = "swarm.ext.v1.queue-pause";

    private const string CountersId = "claims/counters";

    // Overhead for the kind, payload type, version and timestamps.
    private const int ResourceBytes = 100;

    // Every job can have a distinct group and partition, each costing the leader about 350 bytes of memory.
    private const int IndexBytes = 128;

    private static readonly ConcurrentDictionary<System.Type, string> TypeUrls = new();

    /// <summary>Parses a private copy of a claim, or returns null if the resource is not a claim.</summary>
    /// <exception cref="SwarmException">The claim was stored by an incompatible version.</exception>
    public static Claim? ReadClaim(Resource? resource)
    {
        Claim? claim = Read(resource, ClaimKind, Claim.Parser);
        return claim is null || HasMatchingRecord(claim) ? claim : throw Incompatible(resource!);
    }

    public static WorkStatus? ReadWork(Resource? resource) => Read(resource, WorkKind, WorkStatus.Parser);

    public static HostLease? ReadLease(Resource? resource) => Read(resource, LeaseKind, HostLease.Parser);

    public static HostSession? ReadSession(Resource? resource) => Read(resource, SessionKind, HostSession.Parser);

    /// <exception cref="SwarmException">An incompatible version stored the schedule.</exception>
    public static JobSchedule? ReadSchedule(Resource? resource)
    {
        JobSchedule? schedule = Read(resource, ScheduleKind, JobSchedule.Parser);
        return schedule is { Job: null } ? throw Incompatible(resource!) : schedule;
    }

    public static BatchRecord? ReadBatch(Resource? resource) => Read(resource, BatchKind, BatchRecord.Parser);

    public static RateUse? ReadRateUse(Resource? resource) => Read(resource, RateUseKind, RateUse.Parser);

    public static QueuePause? ReadQueuePause(Resource? resource) => Read(resource, QueuePauseKind, QueuePause.Parser);

    public static bool IsQueuePaused(IStoreReader state, string queue) => state.Get<Resource>(GetQueuePauseId(queue)) is not null;

    public static JobSchedule? FindSchedule(IStoreReader state, string id) => ReadSchedule(state.Get<Resource>(GetScheduleId(id)));

    public static Claim? FindClaim(IStoreReader state, string id) => ReadClaim(state.Get<Resource>(id));

    public static WorkStatus? FindWork(IStoreReader state, string work) => ReadWork(state.Get<Resource>(GetWorkId(work)));

    public static HostLease? FindLease(IStoreReader state, string leaseId) => ReadLease(state.Get<Resource>(GetLeaseId(leaseId)));

    public static ClaimCounters GetCounters(IStoreReader state) =>
        Read(state.Get<Resource>(CountersId), CountersKind, ClaimCounters.Parser) ?? new();

    public static IEnumerable<WorkStatus> GetAllWork(IStoreReader state) =>
        state.ResourcesByKind(WorkKind).Select(ReadWork).OfType<WorkStatus>();

    public static IEnumerable<HostLease> GetAllLeases(IStoreReader state) =>
        state.ResourcesByKind(LeaseKind).Select(ReadLease).OfType<HostLease>();

    public static HostSession? FindSession(IStoreReader state, long id) => ReadSession(state.Get<Resource>(GetSessionId(id)));

    public static IEnumerable<HostSession> GetAllSessions(IStoreReader state) =>
        state.ResourcesByKind(SessionKind).Select(ReadSession).OfType<HostSession>();

    // Count only actual members: a node with the manager role but too little memory to join must not lower the limits.
    public static ClaimSpace GetSpace(IStoreReader state, IEnumerable<ManagerMember> managers) =>
        new(
            MemoryBudget.Of(managers.Select(member => state.Get<Node>(member.NodeId)).OfType<Node>()),
            FromStoredLimit(GetCounters(state).MaxStorageBytes)
        );

    // The default storage limit is stored as 0, because the counters are part of nearly every log entry.
    public static long ToStoredLimit(long bytes) => bytes == LeaseOptions.DefaultStorageBytes ? 0 : bytes;

    public static long FromStoredLimit(long stored) => stored == 0 ? LeaseOptions.DefaultStorageBytes : stored;

    /// <summary>Gets the total size of the claims in the storage pool that this kind of work uses.</summary>
    public static long GetUsed(ClaimCounters counters, ClaimRules rules) => rules.IsJob ? counters.JobBytes : counters.OtherBytes;

    /// <summary>Gets the approximate size of a resource in the log, in bytes.</summary>
    public static int GetSize(Resource resource) => ResourceBytes + (2 * resource.Id.Length) + resource.Payload.Value.Length;

    /// <summary>Gets the size in bytes that a claim counts toward storage limits.</summary>
    public static int GetSize(Resource resource, Claim claim) =>
        GetSize(resource)
        - GetClearedCrashBytes(claim)
        + (GetGroup(claim).Length > 0 ? IndexBytes : 0)
        + (claim.Job is { Partition.Length: > 0 } ? IndexBytes : 0);

    /// <summary>Gets the name shared by claims that run one at a time: a job's group or a lock's name. Empty if there is none.</summary>
    public static string GetGroup(Claim claim) => claim.Job?.Group ?? claim.Lock?.Name ?? "";

    public static Resource Write(IStoreTransaction tx, Claim claim) =>
        HasMatchingRecord(claim) && claim.Explanation is null
            ? Write(tx, ClaimKind, ClaimIds.Of(claim), claim)
            : throw new ArgumentException("A stored claim must have the record for its kind of work, and no explanation.", nameof(claim));

    public static void Write(IStoreTransaction tx, WorkStatus work) => Write(tx, WorkKind, GetWorkId(work.Work), work);

    public static void Write(IStoreTransaction tx, HostLease lease) => Write(tx, LeaseKind, GetLeaseId(lease.Id), lease);

    public static void Write(IStoreTransaction tx, ClaimCounters counters) => Write(tx, CountersKind, CountersId, counters);

    public static Resource Write(IStoreTransaction tx, JobSchedule schedule) =>
        Write(tx, ScheduleKind, GetScheduleId(schedule.Id), schedule);

    public static void Write(IStoreTransaction tx, BatchRecord batch) => Write(tx, BatchKind, GetBatchId(batch.Job), batch);

    public static void Write(IStoreTransaction tx, string id, RateUse use) => Write(tx, RateUseKind, id, use);

    public static void Write(IStoreTransaction tx, HostSession session) => Write(tx, SessionKind, GetSessionId(session.Id), session);

    public static void Write(IStoreTransaction tx, QueuePause pause) => Write(tx, QueuePauseKind, GetQueuePauseId(pause.Queue), pause);

    public static void RemoveSession(IStoreTransaction tx, long id) => tx.Remove<Resource>(GetSessionId(id));

    public static void RemoveWork(IStoreTransaction tx, string work) => tx.Remove<Resource>(GetWorkId(work));

    public static void RemoveLease(IStoreTransaction tx, string leaseId) => tx.Remove<Resource>(GetLeaseId(leaseId));

    public static string GetScheduleId(string scheduleId) => "schedule/" + scheduleId;

    public static string GetQueuePauseId(string queue) => "queue-pause/" + queue;

    public static string GetBatchId(string job) => "batch/" + job;

    // A key keeps the time of its last host loss forever. Counting those few bytes would let one outage fill a quota for good.
    private static int GetClearedCrashBytes(Claim claim) =>
        claim.Crashes is { } crashes && claim.CountLostHosts() == 0
            ? CodedOutputStream.ComputeTagSize(Claim.CrashesFieldNumber) + CodedOutputStream.ComputeMessageSize(crashes)
            : 0;

    private static bool HasMatchingRecord(Claim claim) =>
        ClaimRules.Of(claim.Work) switch
        {
            { IsJob: true } => claim.Job is not null,
            { RunsIndefinitely: true } => claim.Keyed is not null,
            _ => claim.Lock is not null,
        };

    private static SwarmException Incompatible(Resource resource) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"'{UntrustedText.Sanitize(resource.Id)}' was stored by an incompatible version. "
                + "Run that version to drain its queues, and then start this one with empty state directories"
        );

    private static string GetWorkId(string work) => "work/" + work;

    private static string GetLeaseId(string leaseId) => "lease/" + leaseId;

    private static string GetSessionId(long id) => $"session/{id:x}";

    // The kind determines the payload type. Checking the type name would cost as much as parsing the claim.
    public static T? Read<T>(Resource? resource, string kind, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        try
        {
            return resource?.Payload is { } payload && resource.Kind == kind ? parser.ParseFrom(payload.Value.Span) : null;
        }
        catch (InvalidProtocolBufferException)
        {
            return null;
        }
    }

    public static Resource Write(IStoreTransaction tx, string kind, string id, IMessage payload)
    {
        if (tx.Get<Resource>(id) is { } stored)
        {
            Resource changed = stored.WithPayload(new Any { TypeUrl = stored.Payload.TypeUrl, Value = payload.ToByteString() });
            tx.Update(changed);
            return changed;
        }

        if (tx.GetByName<Api.Objects.Extension>(kind) is null)
        {
            var annotations = new Annotations { Name = kind };
            tx.Create(new Api.Objects.Extension { Id = tx.Ids.NewId(), Annotations = annotations });
        }

        var created = new Resource
        {
            Id = id,
            Annotations = new Annotations { Name = GetName(id) },
            Kind = kind,
            Payload = Pack(payload),
        };
        tx.Create(created);
        return created;
    }

    // Any.Pack would load the message descriptors through reflection, which slows down startup.
    public static Any Pack(IMessage payload) =>
        new()
        {
            TypeUrl = TypeUrls.GetOrAdd(payload.GetType(), static type => $"type.googleapis.com/swarm.ext.v1.{type.Name}"),
            Value = payload.ToByteString(),
        };

    // Store names must be unique ignoring case, but keys are case-sensitive.
    private static string GetName(string id)
    {
        bool isLowerCase = Ascii.IsValid(id) && !id.AsSpan().ContainsAnyInRange('A', 'Z');
        return isLowerCase ? id : "claim/" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)), 0, 16);
    }
}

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

/// <summary>Stores leases, work, claims and what belongs to jobs as resources. Their ids follow from their content, so a command needs no index.</summary>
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

    // The kind, the type of the payload, the version and the times.
    private const int ResourceBytes = 100;

    // Each job can have a group and a partition of its own. The leader needs about 350 bytes of memory for each of them.
    private const int IndexBytes = 128;

    private static readonly ConcurrentDictionary<System.Type, string> TypeUrls = new();

    /// <summary>Parses a private copy of a claim. Null if the resource is not a claim.</summary>
    /// <exception cref="SwarmException">An incompatible version stored it.</exception>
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

    // A node that has the role, but too little memory to join, must not lower the limits.
    public static MemoryBudget GetSpace(IStoreReader state, IEnumerable<ManagerMember> managers) =>
        MemoryBudget.Of(managers.Select(member => state.Get<Node>(member.NodeId)).OfType<Node>());

    /// <summary>Gets the size of all claims in the pool of a kind of work.</summary>
    public static long GetUsed(ClaimCounters counters, ClaimRules rules) => rules.IsJob ? counters.JobBytes : counters.OtherBytes;

    /// <summary>Gets the approximate size of a resource in the log, in bytes.</summary>
    public static int GetSize(Resource resource) => ResourceBytes + (2 * resource.Id.Length) + resource.Payload.Value.Length;

    /// <summary>Gets the bytes with which a claim counts for the limits.</summary>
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
            : throw new ArgumentException("A stored claim needs the record for its kind of work, and no explanation.", nameof(claim));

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
            { IsEndless: true } => claim.Keyed is not null,
            _ => claim.Lock is not null,
        };

    private static SwarmException Incompatible(Resource resource) =>
        new(
            SwarmErrorCode.FailedPrecondition,
            $"'{ForeignText.Clean(resource.Id)}' was stored by an incompatible version. "
                + "Run that version to drain its queues, and then start this one with empty state directories"
        );

    private static string GetWorkId(string work) => "work/" + work;

    private static string GetLeaseId(string leaseId) => "lease/" + leaseId;

    private static string GetSessionId(long id) => $"session/{id:x}";

    // The kind decides the type. To compare the name of the type would cost as much as to read the claim.
    public static T? Read<T>(Resource? resource, string kind, MessageParser<T> parser)
        where T : class, IMessage<T>
    {
        try
        {
            return resource is { Payload: { } payload } && resource.Kind == kind ? parser.ParseFrom(payload.Value.Span) : null;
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

    // The store needs a name that is unique without regard to case, but keys are case-sensitive.
    private static string GetName(string id)
    {
        bool isLowerCase = Ascii.IsValid(id) && !id.AsSpan().ContainsAnyInRange('A', 'Z');
        return isLowerCase ? id : "claim/" + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(id)), 0, 16);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Lease and claim limits, checked by hosts and again by the leader.</summary>
public static class ClaimLimits
{
    /// <summary>The maximum length of a queue name or keyed work name.</summary>
    public const int MaxNameLength = 63;

    /// <summary>The maximum length of a key, job id, group, lock name or leader-only work name.</summary>
    public const int MaxKeyLength = 256;

    /// <summary>The maximum size of a job's arguments, in bytes.</summary>
    public const int MaxArgumentBytes = 256 * 1024;

    /// <summary>The maximum size of a job's headers, in bytes.</summary>
    public const int MaxHeaderBytes = 4 * 1024;

    /// <summary>The maximum length of a schedule id, leaving room for the timestamp in its job ids.</summary>
    public const int MaxScheduleIdLength = 200;

    /// <summary>The maximum total size in bytes of one host's declared schedules, including their jobs.</summary>
    public const int MaxDeclaredScheduleBytes = 128 * 1024;

    /// <summary>The maximum number of misfires that a schedule can catch up on.</summary>
    public const int MaxMisfires = 1_000;

    /// <summary>The highest job priority. The lowest is its negative.</summary>
    public const int MaxPriority = 1_000;

    /// <summary>The maximum number of concurrent jobs for a schedule that allows overlap.</summary>
    public const int MaxOverlappingRuns = 10;

    /// <summary>The maximum size of a checkpoint or result, in bytes.</summary>
    public const int MaxResultBytes = 4 * 1024;

    /// <summary>The maximum length of a stored error.</summary>
    public const int MaxErrorLength = 1_000;

    /// <summary>The maximum combined length of the exception and inner exception messages kept in the history.</summary>
    public const int MaxMessagesLength = 8_000;

    /// <summary>The maximum length of a stack trace, including inner exceptions.</summary>
    public const int MaxStackTraceLength = 16_000;

    /// <summary>
    /// The maximum combined size in bytes of the arguments, headers and result that the history keeps for a successful job.
    /// </summary>
    public const int MaxHistoryDataBytes = 2 * 1024;

    /// <summary>How many minutes of per-minute queue statistics are retained.</summary>
    public const int MaxHistoryMinutes = 24 * 60;

    /// <summary>How many hours of hourly queue statistics are retained.</summary>
    public const int MaxHistoryHours = 31 * 24;

    /// <summary>The maximum number of kinds of work per host.</summary>
    public const int MaxOffers = 500;

    /// <summary>The maximum number of kinds of work per cluster. A single node can create up to half.</summary>
    public const int MaxWork = 2_000;

    /// <summary>The maximum number of leases per node. A host that keeps restarting accumulates leases until they expire.</summary>
    public const int MaxLeasesPerNode = 16;

    /// <summary>The maximum number of concurrent jobs per queue on one host.</summary>
    public const int MaxConcurrency = 10_000;

    /// <summary>The maximum shard count for keyed work.</summary>
    public const int MaxShards = 10_000;

    /// <summary>The default limit on waiting, running and failed claims per work id.</summary>
    public const int DefaultMaxClaims = 1_000_000;

    /// <summary>The highest claim limit that can be configured for a queue.</summary>
    public const int MaxClaims = 5_000_000;

    /// <summary>The maximum number of holders and waiters across all locks.</summary>
    public const int MaxLocks = 100_000;

    /// <summary>The number of previous graceful shutdowns that a node remembers.</summary>
    public const int MaxStoppedProcesses = 8;

    /// <summary>The padding, in bytes, of a renewal on a new route. It fills a jumbo frame, which exposes an MTU black hole.</summary>
    public const int RenewalPaddingBytes = 9_000;

    /// <summary>The maximum number of commands per call, or claims per transaction or message.</summary>
    public const int MaxBatch = 1_000;

    /// <summary>The size in bytes at which a call, transaction or message stops accepting claims.</summary>
    public const int MaxBatchBytes = 256 * 1024;

    /// <summary>The upper bound for the minimum fencing token setting, which leaves enough tokens above it.</summary>
    public const long MaxMinFencingToken = 1L << 62;

    /// <summary>The maximum lease duration.</summary>
    public static readonly TimeSpan MaxLeaseDuration = TimeSpan.FromSeconds(15);

    /// <summary>The maximum lease duration for long claims.</summary>
    public static readonly TimeSpan MaxLongLeaseDuration = TimeSpan.FromHours(1);

    /// <summary>The maximum delay and maximum retention period for a job.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromDays(366);

    /// <summary>The latest time for which a job can be scheduled.</summary>
    public static readonly DateTimeOffset MaxRunAt = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>How long an unclosed batch can go without a new job before it fails.</summary>
    public static readonly TimeSpan MaxOpenBatchTime = TimeSpan.FromHours(1);

    /// <summary>How long a job must run to clear its crash count. Jobs can run out of memory hours after they start.</summary>
    public static readonly TimeSpan StableJobTime = TimeSpan.FromHours(6);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>The limits of leases and claims. Hosts check them first, and the leader checks them again.</summary>
public static class ClaimLimits
{
    /// <summary>The characters in the name of a queue or of keyed work.</summary>
    public const int MaxNameLength = 63;

    /// <summary>The characters in a key, the id of a job, a group, or the name of a lock or of leader-only work.</summary>
    public const int MaxKeyLength = 256;

    /// <summary>The bytes in the argument of a job.</summary>
    public const int MaxArgumentBytes = 256 * 1024;

    /// <summary>The bytes in the headers of a job.</summary>
    public const int MaxHeaderBytes = 4 * 1024;

    /// <summary>The characters in the id of a schedule. The ids of its jobs also contain a time.</summary>
    public const int MaxScheduleIdLength = 200;

    /// <summary>The total size in bytes of the schedules that one host declares, including their jobs.</summary>
    public const int MaxDeclaredScheduleBytes = 128 * 1024;

    /// <summary>The missed times that a schedule can run later.</summary>
    public const int MaxMissedTimes = 1_000;

    /// <summary>The jobs of a schedule that allows overlaps, at the same time.</summary>
    public const int MaxOverlappingRuns = 10;

    /// <summary>The bytes in a checkpoint or a result.</summary>
    public const int MaxResultBytes = 4 * 1024;

    /// <summary>The characters in a stored error.</summary>
    public const int MaxErrorLength = 1_000;

    /// <summary>The characters in the messages of an exception and its inner ones, in the history.</summary>
    public const int MaxMessagesLength = 8_000;

    /// <summary>The characters in the stack traces of an exception and its inner ones.</summary>
    public const int MaxStackTraceLength = 16_000;

    /// <summary>The bytes of the arguments, the headers and the result with which the history keeps a job that has succeeded.</summary>
    public const int MaxHistoryDataBytes = 2 * 1024;

    /// <summary>The minutes for which the history has the numbers of a queue.</summary>
    public const int MaxHistoryMinutes = 24 * 60;

    /// <summary>The hours for which the history has the numbers of a queue.</summary>
    public const int MaxHistoryHours = 31 * 24;

    /// <summary>The kinds of work of one host.</summary>
    public const int MaxOffers = 500;

    /// <summary>The kinds of work of a cluster. One node can create half of them.</summary>
    public const int MaxWork = 2_000;

    /// <summary>The leases of one node. A host that restarts again and again has several, until they end.</summary>
    public const int MaxLeasesOfNode = 16;

    /// <summary>The jobs of one queue that a host runs at the same time.</summary>
    public const int MaxConcurrency = 10_000;

    /// <summary>The shards of keyed work.</summary>
    public const int MaxShards = 10_000;

    /// <summary>The waiting, running and failed claims of one work, unless it has another limit.</summary>
    public const int DefaultMaxClaims = 1_000_000;

    /// <summary>The highest limit that a queue can have.</summary>
    public const int MaxClaims = 5_000_000;

    /// <summary>The holders and waiters of all locks.</summary>
    public const int MaxLocks = 100_000;

    /// <summary>A job fails, and other work is quarantined, after this many processes have died while they held it.</summary>
    public const int MaxDeaths = 3;

    /// <summary>The earlier processes whose normal stop a node remembers.</summary>
    public const int MaxStoppedProcesses = 8;

    /// <summary>The padding, in bytes, of a renewal on a new route. It fills a jumbo frame, which exposes an MTU black hole.</summary>
    public const int RenewalPaddingBytes = 9_000;

    /// <summary>The commands in one call, and the claims in one transaction or message.</summary>
    public const int MaxBatch = 1_000;

    /// <summary>The bytes after which a call, a transaction or a message gets no more claims.</summary>
    public const int MaxBatchBytes = 256 * 1024;

    /// <summary>The highest value of the setting for the lowest fencing token. Enough tokens remain above it.</summary>
    public const long MaxMinFencingToken = 1L << 62;

    /// <summary>The longest lease.</summary>
    public static readonly TimeSpan MaxLeaseDuration = TimeSpan.FromSeconds(15);

    /// <summary>The longest lease for long claims.</summary>
    public static readonly TimeSpan MaxLongLeaseDuration = TimeSpan.FromHours(1);

    /// <summary>The longest delay of a job, and the longest time for which it stays after its end.</summary>
    public static readonly TimeSpan MaxDelay = TimeSpan.FromDays(366);

    /// <summary>The latest time at which a job can run.</summary>
    public static readonly DateTimeOffset MaxRunAt = new(2200, 1, 1, 0, 0, 0, TimeSpan.Zero);

    /// <summary>The time after its last new job at which a batch that was never closed fails.</summary>
    public static readonly TimeSpan MaxOpenBatchTime = TimeSpan.FromHours(1);

    /// <summary>How long a job must run to clear its crash count. Jobs can run out of memory hours after they start.</summary>
    public static readonly TimeSpan StableJobTime = TimeSpan.FromHours(6);
}

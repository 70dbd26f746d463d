// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Divides the storage limit between queues, keys and history.</summary>
/// <remarks>
/// Jobs and keys have separate pools. Within a pool, each work id may use five sixths of the space left by the others, so there is always
/// room for new work. This is the dynamic threshold scheme of Choudhury and Hahne (IEEE/ACM Transactions on Networking, 1998).
/// </remarks>
/// <param name="budget">The budget of the smallest manager.</param>
/// <param name="maxBytes">The cluster's <see cref="LeaseOptions.MaxStorageBytes"/>.</param>
internal sealed class ClaimSpace(MemoryBudget budget, long maxBytes = LeaseOptions.DefaultStorageBytes)
{
    public const long Mebibyte = 1024 * 1024;

    // A running key takes over ten times its stored size in memory, and a host that loses its lease must stop all its keys within a second.
    private const long DefaultMaxKeys = 36_000;
    private const long MaxKeyBytes = 64 * Mebibyte;
    private const long MaxHistoryBytes = 256 * Mebibyte / 10;

    /// <summary>Gets the limit for both pools and the history together.</summary>
    public long Bytes { get; } = Math.Min(budget.Bytes, maxBytes);

    /// <summary>Gets the limit on the number of keys in all keyed work, which also applies separately to locks.</summary>
    public long MaxKeys => DefaultMaxKeys * maxBytes / LeaseOptions.DefaultStorageBytes;

    /// <summary>Gets the pool size for a kind of work.</summary>
    public long GetPool(WorkKind kind)
    {
        long keys = Math.Min(Bytes / 4, MaxKeyBytes);
        return kind == WorkKind.Job ? Bytes - keys : keys;
    }

    /// <summary>Gets the size limit for all queue history. History is outside the pools, and shrinks when they are nearly full.</summary>
    /// <param name="used">The size of all work in both pools.</param>
    public long GetHistoryLimit(long used) => Math.Clamp(Bytes - used, 0, Math.Min(Bytes / 10, MaxHistoryBytes));

    /// <summary>Gets the size at which the work stops accepting data.</summary>
    /// <param name="kind">The kind of work.</param>
    /// <param name="own">The work's current size.</param>
    /// <param name="used">The size of all work in its pool.</param>
    public long GetLimit(WorkKind kind, long own, long used) => GetShare(GetPool(kind), own, used);

    /// <summary>Gets the number of keys at which keyed work stops accepting more.</summary>
    /// <param name="own">The work's current number of keys.</param>
    /// <param name="used">The number of keys in all keyed work.</param>
    public long GetKeyLimit(long own, long used) => GetShare(MaxKeys, own, used);

    /// <summary>Gets whether a queue is too full to store more results and errors.</summary>
    /// <param name="own">The queue's current size.</param>
    /// <param name="used">The size of all queues.</param>
    public bool IsOverfull(long own, long used) => used > GetPool(WorkKind.Job) / 64 * 63 && own > GetLimit(WorkKind.Job, own, used);

    /// <summary>Adds to a message what would enlarge a pool, if anything would.</summary>
    public string AddAdvice(string message, WorkKind kind)
    {
        if (kind != WorkKind.Job && GetPool(kind) == MaxKeyBytes)
        {
            return message;
        }

        if (budget.Bytes < maxBytes && budget.Memory is { } memory)
        {
            return $"{message}. Adding memory raises the limit: the smallest manager can use {Format(memory)}";
        }

        return AddOption(message);
    }

    /// <summary>Adds to a message how to raise the storage limit, unless it is already at its maximum.</summary>
    public string AddOption(string message) =>
        maxBytes < LeaseOptions.HighestStorageBytes
            ? $"{message}. To store more, raise LeaseOptions.MaxStorageBytes from {Format(maxBytes)}, and LeaseOptions.Duration with it"
            : message;

    /// <summary>Gets whether a manager with a budget can hold the given number of bytes of claims.</summary>
    public static bool CanHold(MemoryBudget budget, long bytes) => !budget.IsLimitedByMemory || bytes <= GetMax(budget.Bytes);

    /// <summary>Formats a size, for example "1.5 MiB".</summary>
    public static string Format(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{(double)bytes / Mebibyte:0.#} MiB");

    private static long GetShare(long pool, long own, long used)
    {
        // Stored errors or a smaller manager can push a pool over its size. The reserve keeps small workloads running.
        long reserve = used < GetMax(pool) ? pool / 32 : 0;
        return Math.Max(reserve, (pool - (used - own)) * 5 / 6);
    }

    private static long GetMax(long size) => size / 4 * 5;
}

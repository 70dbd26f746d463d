// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Divides the memory budget between queues, keys and history.</summary>
/// <remarks>
/// Jobs and keys have separate pools. Within a pool, each work id may use five sixths of the space left by the others, so there is always
/// room for new work. This is the dynamic threshold scheme of Choudhury and Hahne (IEEE/ACM Transactions on Networking, 1998).
/// </remarks>
internal static class ClaimSpace
{
    private const long Mebibyte = 1024 * 1024;
    private const long MaxKeyBytes = 64 * Mebibyte;
    private const long MaxHistoryBytes = 256 * Mebibyte / 10;

    /// <summary>Gets the pool size for a kind of work.</summary>
    public static long GetPool(this MemoryBudget budget, WorkKind kind)
    {
        long keys = Math.Min(budget.Bytes / 4, MaxKeyBytes);
        return kind == WorkKind.Job ? budget.Bytes - keys : keys;
    }

    /// <summary>Gets the size limit for all queue history. History is outside the pools, and shrinks when they are nearly full.</summary>
    /// <param name="budget">The budget of the smallest manager.</param>
    /// <param name="used">The size of all work in both pools.</param>
    public static long GetHistoryLimit(this MemoryBudget budget, long used) =>
        Math.Clamp(budget.Bytes - used, 0, Math.Min(budget.Bytes / 10, MaxHistoryBytes));

    /// <summary>Gets the size at which the work stops accepting data.</summary>
    /// <param name="budget">The budget of the smallest manager.</param>
    /// <param name="kind">The kind of work.</param>
    /// <param name="own">The work's current size.</param>
    /// <param name="used">The size of all work in its pool.</param>
    public static long GetLimit(this MemoryBudget budget, WorkKind kind, long own, long used)
    {
        // Stored errors or a smaller manager can push a pool over its size. The reserve keeps small workloads running.
        long pool = budget.GetPool(kind);
        long reserve = used < GetMax(pool) ? pool / 32 : 0;
        return Math.Max(reserve, (pool - (used - own)) * 5 / 6);
    }

    /// <summary>Gets whether a queue is too full to store more results and errors.</summary>
    /// <param name="budget">The budget of the smallest manager.</param>
    /// <param name="own">The queue's current size.</param>
    /// <param name="used">The size of all queues.</param>
    public static bool IsOverfull(this MemoryBudget budget, long own, long used) =>
        used > budget.GetPool(WorkKind.Job) / 64 * 63 && own > budget.GetLimit(WorkKind.Job, own, used);

    /// <summary>Gets whether a manager with this budget can hold the given number of bytes of claims.</summary>
    public static bool CanHold(this MemoryBudget budget, long bytes) => !budget.IsLimitedByMemory || bytes <= GetMax(budget.Bytes);

    /// <summary>Formats a size, for example "1.5 MiB".</summary>
    public static string Format(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{(double)bytes / Mebibyte:0.#} MiB");

    private static long GetMax(long size) => size / 4 * 5;
}

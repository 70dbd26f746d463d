// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Core;

namespace Swarm.Jobs;

/// <summary>Divides the memory budget between queues, keys and history.</summary>
/// <remarks>
/// Jobs have one pool, and keys another one. In a pool, one work can use five sixths of what the others leave. So the next work always
/// finds room. This is the dynamic threshold of Choudhury and Hahne (IEEE/ACM Transactions on Networking, 1998).
/// </remarks>
internal static class ClaimSpace
{
    private const long Mebibyte = 1024 * 1024;
    private const long MaxKeyBytes = 64 * Mebibyte;
    private const long MaxHistoryBytes = 256 * Mebibyte / 10;

    /// <summary>Gets the size of the pool of a kind of work.</summary>
    public static long GetPool(this MemoryBudget budget, WorkKind kind)
    {
        long keys = Math.Min(budget.Bytes / 4, MaxKeyBytes);
        return kind == WorkKind.Job ? budget.Bytes - keys : keys;
    }

    /// <summary>Gets the size of the history of all queues. It is not a part of the pools, and it gives way when they are nearly full.</summary>
    /// <param name="budget">The budget of the smallest manager.</param>
    /// <param name="used">The size of all work in both pools.</param>
    public static long GetHistoryLimit(this MemoryBudget budget, long used) =>
        Math.Clamp(budget.Bytes - used, 0, Math.Min(budget.Bytes / 10, MaxHistoryBytes));

    /// <summary>Gets the size at which a work accepts no more data.</summary>
    /// <param name="budget">The budget of the smallest manager.</param>
    /// <param name="kind">The kind of the work.</param>
    /// <param name="own">Its size.</param>
    /// <param name="used">The size of all work in its pool.</param>
    public static long GetLimit(this MemoryBudget budget, WorkKind kind, long own, long used)
    {
        // Errors and a smaller manager can take a pool beyond its size. Small work continues even then.
        long pool = budget.GetPool(kind);
        long reserve = used < GetMax(pool) ? pool / 32 : 0;
        return Math.Max(reserve, (pool - (used - own)) * 5 / 6);
    }

    /// <summary>Gets whether the results and errors of a queue must not grow any more.</summary>
    /// <param name="budget">The budget of the smallest manager.</param>
    /// <param name="own">Its size.</param>
    /// <param name="used">The size of all queues.</param>
    public static bool IsOverfull(this MemoryBudget budget, long own, long used) =>
        used > budget.GetPool(WorkKind.Job) / 64 * 63 && own > budget.GetLimit(WorkKind.Job, own, used);

    /// <summary>Gets whether a manager with this space can keep claims of a size.</summary>
    public static bool CanHold(this MemoryBudget budget, long bytes) => !budget.IsLimitedByMemory || bytes <= GetMax(budget.Bytes);

    /// <summary>Formats a size, for example "1.5 MiB".</summary>
    public static string Format(long bytes) => string.Create(CultureInfo.InvariantCulture, $"{(double)bytes / Mebibyte:0.#} MiB");

    private static long GetMax(long size) => size / 4 * 5;
}

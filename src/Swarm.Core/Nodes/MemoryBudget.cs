// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>How much application data fits in a manager's memory. Every manager holds all of it, so the smallest one sets the limit.</summary>
/// <param name="memory">The bytes available to the manager's garbage collector, or null if unknown.</param>
/// <remarks>All features share the budget, and each must limit its own data.</remarks>
public sealed class MemoryBudget(long? memory)
{
    private const long Mebibyte = 1024 * 1024;
    private const long MinBytes = Mebibyte;
    private const long MaxBytes = 1280 * Mebibyte;

    // A small resource takes up to 2.5 times its serialized size in memory, or 3.5 times while a follower installs a snapshot. The log,
    // watch history and indexes add overhead that levels off at about 1 GiB.
    private const long SmallBaseMemory = 48 * Mebibyte;
    private const int SmallMemoryPerByte = 8;
    private const long LargeBaseMemory = 512 * Mebibyte;
    private const int LargeMemoryPerByte = 4;

    /// <summary>Gets the memory that the budget is derived from, in bytes, or null if unknown.</summary>
    public long? Memory { get; } = memory;

    /// <summary>Gets the budget in serialized bytes, from 1 MiB to 1,280 MiB.</summary>
    public long Bytes => Memory is { } limit ? Math.Min(GetBytes(limit), MaxBytes) : MaxBytes;

    /// <summary>Gets whether adding memory would increase the budget.</summary>
    public bool IsLimitedByMemory => Bytes < MaxBytes;

    /// <summary>
    /// Gets the size of the largest backup that can be restored with this much memory. A backup of a fully used budget fits.
    /// </summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public long MaxRestoreBytes => Memory is { } limit ? GetBytes(limit) / 2 * 3 : long.MaxValue;

    /// <summary>Gets the memory required to restore a backup of the given size.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static long GetMemoryForRestore(long bytes)
    {
        long space = ((bytes / 3) + 1) * 2;
        return Math.Min(SmallBaseMemory + (space * SmallMemoryPerByte), LargeBaseMemory + (space * LargeMemoryPerByte));
    }

    /// <summary>Gets a cluster's budget from its manager nodes.</summary>
    public static MemoryBudget Of(IEnumerable<Node> managers)
    {
        ArgumentNullException.ThrowIfNull(managers);
        return new(managers.Min(static node => NodeProcesses.MemoryLabel.Get(node.Description?.Engine?.Labels)));
    }

    /// <summary>Gets the budget that this process's memory can support.</summary>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static MemoryBudget Of(IMailboxFactory process) => new(process.ReadUsage(includeThreads: false)?.MemoryLimit);

    private static long GetBytes(long memory)
    {
        long small = (memory - SmallBaseMemory) / SmallMemoryPerByte;
        long large = (memory - LargeBaseMemory) / LargeMemoryPerByte;
        return Math.Max(MinBytes, Math.Max(small, large));
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>What a restore does with an object that already exists. Immutable.</summary>
/// <param name="write">Merges the backup's data into the object, or null to leave it unchanged.</param>
/// <param name="difference">Tells the operator which object still differs from the backup, or null.</param>
public sealed class RestoreMerge(Action<IStoreTransaction>? write = null, string? difference = null)
{
    /// <summary>Gets the result for an object that already matches the backup.</summary>
    public static RestoreMerge None { get; } = new();

    /// <summary>Gets the write, if any. It runs only during the first restore into a new cluster.</summary>
    public Action<IStoreTransaction>? Write => write;

    /// <summary>Gets the line for the restore report, if any.</summary>
    public string? Difference => difference;
}

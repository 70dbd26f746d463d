// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>A ring buffer that retains the most recent resources of a kind without scanning them on each insert. Thread-safe.</summary>
/// <remarks>IDs count down, so the newest resource sorts first under the prefix and the oldest ID can be computed from it.</remarks>
/// <param name="idPrefix">The ID prefix. Use ten letters to produce IDs of the standard length.</param>
/// <param name="capacity">The maximum number of resources.</param>
internal sealed class ResourceRing(string idPrefix, int capacity)
{
    private const long FirstNumber = 899_999_999_999_999;

    // Only a hint, since the transaction may fail or another leader may write.
    private long _newest;

    /// <summary>Removes the oldest resource if the ring is full.</summary>
    /// <returns>The ID for the next resource.</returns>
    public string AllocateSlot(IStoreTransaction tx)
    {
        long next = FindNewest(tx) - 1 ?? FirstNumber;
        Volatile.Write(ref _newest, next);
        if (tx.Get<Resource>(GetId(next + capacity)) is { } oldest)
        {
            tx.Remove<Resource>(oldest.Id);
        }

        return GetId(next);
    }

    /// <summary>Finds the resource that is <paramref name="age"/> positions behind the newest. Older resources have higher IDs.</summary>
    public Resource? Find(IStoreTransaction tx, int age) => FindNewest(tx) is { } newest ? tx.Get<Resource>(GetId(newest + age)) : null;

    private string GetId(long number) => string.Create(CultureInfo.InvariantCulture, $"{idPrefix}{number:D15}");

    // Try the hint first, because a prefix search forces the transaction to recopy every tree node it modifies afterward.
    private long? FindNewest(IStoreTransaction tx)
    {
        long guess = Volatile.Read(ref _newest);
        if (tx.Get<Resource>(GetId(guess)) is not null && tx.Get<Resource>(GetId(guess - 1)) is null)
        {
            return guess;
        }

        string? id = tx.ByIdPrefix<Resource>(idPrefix).FirstOrDefault()?.Id;
        if (!long.TryParse(id?[idPrefix.Length..], NumberStyles.None, CultureInfo.InvariantCulture, out long number))
        {
            return null;
        }

        Volatile.Write(ref _newest, number);
        return number;
    }
}

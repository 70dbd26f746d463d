// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Keeps the last resources of a kind, without reading all of them for each new one. Thread-safe.</summary>
/// <remarks>The ids count down. So the newest resource is the first one with the prefix, and the id of the oldest one follows from it.</remarks>
/// <param name="idPrefix">The start of the ids: ten letters, so that the ids have the usual length.</param>
/// <param name="capacity">The maximum number of resources.</param>
internal sealed class ResourceRing(string idPrefix, int capacity)
{
    private const long FirstNumber = 899_999_999_999_999;

    // Only a guess, because the transaction can fail, and another leader can write.
    private long _newest;

    /// <summary>Removes the oldest resource if the ring is full.</summary>
    /// <returns>The id for the next resource.</returns>
    public string MakeRoom(IStoreTransaction tx)
    {
        long next = FindNewest(tx) - 1 ?? FirstNumber;
        Volatile.Write(ref _newest, next);
        if (tx.Get<Resource>(GetId(next + capacity)) is { } oldest)
        {
            tx.Remove<Resource>(oldest.Id);
        }

        return GetId(next);
    }

    /// <summary>Finds the resource that has <paramref name="age"/> newer ones. Older resources have higher ids.</summary>
    public Resource? Find(IStoreTransaction tx, int age) => FindNewest(tx) is { } newest ? tx.Get<Resource>(GetId(newest + age)) : null;

    private string GetId(long number) => string.Create(CultureInfo.InvariantCulture, $"{idPrefix}{number:D15}");

    // After a search, the transaction must copy each tree node that it changes again.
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

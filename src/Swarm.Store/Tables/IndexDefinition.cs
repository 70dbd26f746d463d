// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store.Trees;

namespace Swarm.Store.Tables;

/// <summary>Defines how a secondary index extracts keys from objects.</summary>
internal abstract class IndexDefinition
{
    /// <summary>Adds an object's index keys (zero or more) to the list.</summary>
    public abstract void AddKeys(IStoreObject o, List<IndexKey> keys);

    /// <summary>Returns true if two versions are known to have the same keys, without computing the keys.</summary>
    public abstract bool SameKeys(IStoreObject a, IStoreObject b);
}

/// <summary>Defines an index over one object type.</summary>
/// <param name="addKeys">Adds an object's keys to a list.</param>
/// <param name="sameKeys">Determines whether two versions of an object have the same keys. False negatives are allowed.</param>
internal sealed class IndexDefinition<T>(Action<T, List<IndexKey>> addKeys, Func<T, T, bool> sameKeys) : IndexDefinition
    where T : class, IStoreObject
{
    public override void AddKeys(IStoreObject o, List<IndexKey> keys) => addKeys((T)o, keys);

    public override bool SameKeys(IStoreObject a, IStoreObject b) => sameKeys((T)a, (T)b);
}

/// <summary>Scratch key lists that an editor reuses to avoid allocations.</summary>
internal sealed class IndexScratch
{
    public List<IndexKey> Before { get; } = [];

    public List<IndexKey> After { get; } = [];

    /// <summary>Fills the lists with the keys of the old and the new object.</summary>
    /// <returns>True if both lists are equal.</returns>
    public bool Fill(IndexDefinition definition, IStoreObject? old, IStoreObject? @new)
    {
        Before.Clear();
        After.Clear();
        if (old is not null)
        {
            definition.AddKeys(old, Before);
        }

        if (@new is not null)
        {
            definition.AddKeys(@new, After);
        }

        return Before.SequenceEqual(After);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Store.Trees;

namespace Swarm.Store.Tables;

/// <summary>Defines how a secondary index gets its keys.</summary>
internal abstract class IndexDefinition
{
    /// <summary>Adds the keys of an object. An index can have no key, one key or several keys for an object.</summary>
    public abstract void AddKeys(IStoreObject o, List<IndexKey> keys);

    /// <summary>Whether two versions certainly have the same keys. Decides this without creating the keys.</summary>
    public abstract bool SameKeys(IStoreObject a, IStoreObject b);
}

/// <summary>Defines an index of one type of objects.</summary>
/// <param name="addKeys">Adds the keys of an object to a list.</param>
/// <param name="sameKeys">Whether two versions of an object have the same keys. May return false if this is not certain.</param>
internal sealed class IndexDefinition<T>(Action<T, List<IndexKey>> addKeys, Func<T, T, bool> sameKeys) : IndexDefinition
    where T : class, IStoreObject
{
    public override void AddKeys(IStoreObject o, List<IndexKey> keys) => addKeys((T)o, keys);

    public override bool SameKeys(IStoreObject a, IStoreObject b) => sameKeys((T)a, (T)b);
}

/// <summary>Two lists of keys. An editor reuses them to avoid allocations.</summary>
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

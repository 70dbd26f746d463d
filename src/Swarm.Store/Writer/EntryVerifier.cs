// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Store.Internal;
using Swarm.Store.Tables;
using Swarm.Store.Trees;

namespace Swarm.Store.Writer;

/// <summary>Verifies in tests that an entry produces the same state on the leader and on a follower.</summary>
internal static class EntryVerifier
{
    /// <summary>Throws if a follower applying the serialized entry would diverge from the leader.</summary>
    public static void Verify(StoreRoot before, InternalRaftRequest request, StoreRoot after, int maxBytes)
    {
        byte[] bytes = request.ToByteArray();
        if (bytes.Length > maxBytes)
        {
            throw new StoreInvariantException($"The entry is {bytes.Length} bytes, which exceeds the limit of {maxBytes} bytes.");
        }

        StoreRoot follower = EntryApplier.Apply(before, InternalRaftRequest.Parser.ParseFrom(bytes), out _, out string? error);
        if (error is not null)
        {
            throw new StoreInvariantException($"The entry would have no effect on a follower: {error}");
        }

        if (Difference(follower, after) is { } difference)
        {
            throw new StoreInvariantException($"A follower would end up with a different state: {difference}");
        }
    }

    /// <summary>Describes the first difference between two states, including their indexes, or returns null if they are equal.</summary>
    public static string? Difference(StoreRoot a, StoreRoot b)
    {
        foreach (TableSchema schema in TableSchema.All)
        {
            TableState x = a.Table(schema.Kind);
            TableState y = b.Table(schema.Kind);
            if (ReferenceEquals(x, y))
            {
                continue;
            }

            if (x.Objects.Count != y.Objects.Count)
            {
                return $"{x.Objects.Count} and {y.Objects.Count} objects of kind {ObjectKinds.Noun(schema.Kind)}";
            }

            Tree<IdKey, object>.Enumerator other = y.Objects.GetEnumerator();
            foreach ((IdKey key, object o) in x.Objects)
            {
                other.MoveNext();
                if (!ReferenceEquals(o, other.Value) && !TableState.Unpack(key.Id, o).Equals(TableState.Unpack(other.Key.Id, other.Value)))
                {
                    return $"{ObjectKinds.Noun(schema.Kind)} {key.Id}";
                }
            }

            for (int i = 0; i < schema.Indexes.Count; i++)
            {
                if (!SameKeys(x.Index(i), y.Index(i)))
                {
                    return $"index {i} of kind {ObjectKinds.Noun(schema.Kind)}";
                }
            }
        }

        return null;
    }

    private static bool SameKeys(Tree<IndexKey, NoValue> a, Tree<IndexKey, NoValue> b)
    {
        Tree<IndexKey, NoValue>.Enumerator other = b.GetEnumerator();
        foreach ((IndexKey key, _) in a)
        {
            if (!other.MoveNext() || other.Key != key)
            {
                return false;
            }
        }

        return a.Count == b.Count;
    }
}

/// <summary>Indicates a bug in the store or a mutated stored object. This exception is fatal and must not be caught.</summary>
internal sealed class StoreInvariantException(string message) : Exception(message);

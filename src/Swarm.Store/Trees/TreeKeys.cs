// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>A key of a <see cref="Tree{TKey, TValue}"/>. Keys are structs, so that the compiler can inline the comparison.</summary>
internal interface ITreeKey<TSelf>
    where TSelf : struct, ITreeKey<TSelf>
{
    static abstract int Compare(in TSelf a, in TSelf b);
}

/// <summary>The key of a table: an id.</summary>
/// <remarks>
/// Ids are compared by their last 8 characters first, then completely. The store creates ids with ascending ends, so new objects are side
/// by side in the tree. They share nodes, and a log entry copies few nodes. The key contains these characters as a number. So most
/// comparisons do not read the text of the id, which can be anywhere in memory.
/// </remarks>
internal readonly record struct IdKey : ITreeKey<IdKey>
{
    private const int EndLength = sizeof(ulong);

    private readonly ulong _end;

    public IdKey(string id)
    {
        Id = id;
        _end = EndOf(id);
    }

    public string Id { get; }

    /// <summary>Gets the last characters as a number. An index that contains this number has the order of the table.</summary>
    public ulong End => _end;

    public static int Compare(in IdKey a, in IdKey b) => a._end != b._end ? a._end.CompareTo(b._end) : string.CompareOrdinal(a.Id, b.Id);

    // Ids contain only ASCII characters, so each character needs one byte. The number has the same order as the text.
    private static ulong EndOf(string id)
    {
        ulong end = 0;
        foreach (char c in id.AsSpan(Math.Max(0, id.Length - EndLength)))
        {
            end = (end << 8) | (byte)c;
        }

        return id.Length < EndLength ? end << (8 * (EndLength - id.Length)) : end;
    }
}

/// <summary>
/// The key of all secondary indexes: two texts and a number for the lookup, then the id of the object. Texts are compared ordinally. An
/// index that needs fewer parts leaves the others empty.
/// </summary>
internal readonly record struct IndexKey(string First, string Second, ulong Number, string Id) : ITreeKey<IndexKey>
{
    public IndexKey(string first, string id)
        : this(first, "", 0, id) { }

    public static int Compare(in IndexKey a, in IndexKey b)
    {
        int order = Compare(a.First, b.First);
        if (order == 0)
        {
            order = Compare(a.Second, b.Second);
        }

        if (order == 0)
        {
            order = a.Number.CompareTo(b.Number);
        }

        return order != 0 ? order : string.CompareOrdinal(a.Id, b.Id);
    }

    // The tasks of a service have the same string as their service id.
    private static int Compare(string a, string b) => ReferenceEquals(a, b) ? 0 : string.CompareOrdinal(a, b);
}

/// <summary>The value type of a tree that is used as a set.</summary>
internal readonly struct NoValue;

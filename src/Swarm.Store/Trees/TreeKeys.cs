// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Store.Trees;

/// <summary>A <see cref="Tree{TKey, TValue}"/> key. Keys are structs so that the JIT can inline comparisons.</summary>
internal interface ITreeKey<TSelf>
    where TSelf : struct, ITreeKey<TSelf>
{
    static abstract int Compare(in TSelf a, in TSelf b);
}

/// <summary>A table's primary key, wrapping an object ID.</summary>
/// <remarks>
/// IDs are ordered by their last 8 characters, then by the full string. Generated IDs have ascending suffixes, so new objects are adjacent
/// in the tree and a log entry copies few nodes. The suffix is stored inline as an integer, which lets most comparisons avoid dereferencing
/// the string.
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

    /// <summary>Gets the ID suffix as an integer. Including it in an index key makes the index sort in table order.</summary>
    public ulong End => _end;

    public static int Compare(in IdKey a, in IdKey b) => a._end != b._end ? a._end.CompareTo(b._end) : string.CompareOrdinal(a.Id, b.Id);

    // IDs are ASCII, so packing one byte per character preserves string order.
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
/// A secondary index key: two strings and a number to search on, followed by the object ID. Strings are compared ordinally, and unused
/// parts are left empty.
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

    // Fast path: a service's tasks share one service ID string instance.
    private static int Compare(string a, string b) => ReferenceEquals(a, b) ? 0 : string.CompareOrdinal(a, b);
}

/// <summary>The value type of a tree that is used as a set.</summary>
internal readonly struct NoValue;

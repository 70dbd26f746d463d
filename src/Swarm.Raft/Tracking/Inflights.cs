// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// Tracks the last index and size of each MsgApp in flight to a member, oldest first. The window is bounded by both count and bytes.
/// </summary>
internal sealed class Inflights(int maxCount, long maxBytes)
{
    private (ulong Index, long Bytes)[] _ring = new (ulong, long)[Math.Min(maxCount, 16)];
    private int _start;
    private long _bytes;

    internal int Count { get; private set; }

    /// <summary>True if no further message can be sent. An empty window always accepts one message of any size.</summary>
    internal bool IsFull => Count == maxCount || (Count > 0 && _bytes >= maxBytes);

    internal void Add(ulong last, long bytes)
    {
        if (Count == _ring.Length)
        {
            Grow();
        }

        _ring[(_start + Count) % _ring.Length] = (last, bytes);
        Count++;
        _bytes += bytes;
    }

    /// <summary>Releases the messages acknowledged up to the given index.</summary>
    internal void FreeTo(ulong index)
    {
        while (Count > 0 && _ring[_start].Index <= index)
        {
            _bytes -= _ring[_start].Bytes;
            _start = (_start + 1) % _ring.Length;
            Count--;
        }
    }

    internal void Clear()
    {
        _start = 0;
        Count = 0;
        _bytes = 0;
    }

    private void Grow()
    {
        var larger = new (ulong, long)[Math.Min(maxCount, _ring.Length * 2)];
        for (int i = 0; i < Count; i++)
        {
            larger[i] = _ring[(_start + i) % _ring.Length];
        }

        _ring = larger;
        _start = 0;
    }
}

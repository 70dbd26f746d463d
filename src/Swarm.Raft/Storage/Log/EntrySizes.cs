// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Storage;

/// <summary>Tracks the sizes of recent entries, to decide when to take a snapshot and how many entries to retain. Thread-safe.</summary>
internal sealed class EntrySizes
{
    private readonly Lock _lock = new();
    private int[] _ring = new int[1024];
    private ulong _first = 1;
    private int _count;
    private ulong _countedFrom;
    private ulong _countedTo;
    private long _counted;

    /// <summary>Records entry sizes, replacing any at the same or a higher index.</summary>
    internal void Put(ReadOnlySpan<LogEntry> entries)
    {
        if (entries.IsEmpty)
        {
            return;
        }

        lock (_lock)
        {
            ulong first = entries[0].Index;
            if (first < _first || first > _first + (ulong)_count)
            {
                _first = first;
                _count = 0;
            }

            _count = (int)(first - _first);
            Reserve(entries.Length);
            foreach (ref readonly LogEntry entry in entries)
            {
                _ring[GetSlot(entry.Index)] = BatchCodec.EntryOverhead + entry.Data.Length;
                _count++;
            }

            if (first <= _countedTo)
            {
                _countedFrom = 0;
            }
        }
    }

    internal void DropBefore(ulong index)
    {
        lock (_lock)
        {
            if (index > _first)
            {
                ulong dropped = Math.Min(index - _first, (ulong)_count);
                _count -= (int)dropped;
                _first = index;
            }
        }
    }

    /// <summary>
    /// Returns the total size of the entries from <paramref name="behind"/> (exclusive) to <paramref name="to"/> (inclusive). Computed
    /// incrementally when only <paramref name="to"/> has grown since the last call.
    /// </summary>
    internal long Bytes(ulong behind, ulong to)
    {
        lock (_lock)
        {
            if (_countedFrom != behind + 1 || to < _countedTo)
            {
                _countedFrom = behind + 1;
                _countedTo = behind;
                _counted = 0;
            }

            for (; _countedTo < to; _countedTo++)
            {
                _counted += At(_countedTo + 1);
            }

            return _counted;
        }
    }

    /// <summary>Returns the first index to retain when compacting to a snapshot.</summary>
    internal ulong KeepFrom(ulong snapshot, int maxEntries, long maxBytes)
    {
        lock (_lock)
        {
            ulong from = snapshot + 1;
            for (long bytes = 0; from > _first && from > 1 && snapshot + 1 - from < (ulong)maxEntries; from--)
            {
                bytes += At(from - 1);
                if (bytes > maxBytes)
                {
                    break;
                }
            }

            return from;
        }
    }

    private int At(ulong index) => index >= _first && index < _first + (ulong)_count ? _ring[GetSlot(index)] : 0;

    private int GetSlot(ulong index) => (int)(index & (ulong)(_ring.Length - 1));

    private void Reserve(int more)
    {
        if (_count + more <= _ring.Length)
        {
            return;
        }

        int[] old = _ring;
        int length = old.Length;
        while (length < _count + more)
        {
            length *= 2;
        }

        _ring = new int[length];
        for (ulong i = 0; i < (ulong)_count; i++)
        {
            _ring[GetSlot(_first + i)] = old[(int)((_first + i) & (ulong)(old.Length - 1))];
        }
    }
}

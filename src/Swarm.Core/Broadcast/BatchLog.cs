// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>The last batches of a sender or a relay. Each reader has only an index, so a slow one costs nothing. Pure, and not thread-safe.</summary>
/// <param name="maxBytes">The size above which the oldest batches are dropped.</param>
/// <param name="onDropped">Receives each dropped batch with its index.</param>
/// <remarks>All times are those of one monotonic clock.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BatchLog(int maxBytes, Action<long, BroadcastBatch>? onDropped = null)
{
    private const int MaxBytesInRead = 128 * 1024;

    private readonly Dictionary<long, Entry> _entries = [];
    private long _bytes;

    /// <summary>Gets the index of the oldest batch that the log has.</summary>
    public long First { get; private set; }

    /// <summary>Gets the index that the next batch gets.</summary>
    public long Next => First + _entries.Count;

    /// <summary>Gets when the newest of the dropped batches was added. Null if none was dropped.</summary>
    public TimeSpan? LastDropped { get; private set; }

    /// <summary>Adds a batch, which nobody may change afterwards.</summary>
    public void Add(BroadcastBatch batch, TimeSpan now)
    {
        ArgumentNullException.ThrowIfNull(batch);
        int bytes = BroadcastLimits.OverheadBytes + batch.Hostname.Length;
        foreach (BroadcastMessage message in batch.Messages)
        {
            bytes += BroadcastLimits.OverheadBytes + message.Topic.Length + message.Data.Length;
        }

        _entries.Add(Next, new Entry(batch, now, bytes));
        _bytes += bytes;
        Trim(now);
    }

    /// <summary>Drops the batches that are too old, or too many.</summary>
    public void Trim(TimeSpan now)
    {
        while (_entries.TryGetValue(First, out Entry oldest) && (_bytes > maxBytes || now - oldest.Added > BroadcastLimits.Retention))
        {
            onDropped?.Invoke(First, oldest.Batch);
            _entries.Remove(First++);
            _bytes -= oldest.Bytes;
            LastDropped = oldest.Added;
        }
    }

    /// <summary>Finds the index of the first batch that was added at or after a time.</summary>
    public long FindSince(TimeSpan time)
    {
        long index = Next;
        while (index > First && _entries[index - 1].Added >= time)
        {
            index--;
        }

        return index;
    }

    /// <summary>Reads the batches for one request or response, with their present ages.</summary>
    /// <param name="index">The first one. The read begins later if it was dropped.</param>
    /// <param name="batches">Receives them.</param>
    /// <param name="exceptSender">The process whose batches are left out.</param>
    /// <returns>The index after them.</returns>
    public long Read(long index, TimeSpan now, ICollection<BroadcastBatch> batches, string? exceptSender = null)
    {
        ArgumentNullException.ThrowIfNull(batches);
        index = Math.Max(index, First);
        for (int bytes = 0; bytes < MaxBytesInRead && _entries.TryGetValue(index, out Entry entry); index++)
        {
            if (entry.Batch.Sender != exceptSender)
            {
                long waited = (long)(now - entry.Added).TotalMilliseconds;
                batches.Add(waited == 0 ? entry.Batch : entry.Batch.WithAgeMs(entry.Batch.AgeMs + waited));
                bytes += entry.Bytes;
            }
        }

        return index;
    }

    private readonly record struct Entry(BroadcastBatch Batch, TimeSpan Added, int Bytes);
}

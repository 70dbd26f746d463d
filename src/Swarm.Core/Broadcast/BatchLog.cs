// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>
/// Buffers a sender's or relay's recent batches. Readers hold only an index, so a slow reader uses no extra memory. Performs no I/O and is
/// not thread-safe.
/// </summary>
/// <param name="maxBytes">The size above which the oldest batches are dropped.</param>
/// <param name="onDropped">Receives each dropped batch with its index.</param>
/// <remarks>All timestamps must come from the same monotonic clock.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BatchLog(int maxBytes, Action<long, BroadcastBatch>? onDropped = null)
{
    private const int MaxBytesInRead = 128 * 1024;

    private readonly Dictionary<long, Entry> _entries = [];
    private long _bytes;

    /// <summary>Gets the index of the oldest retained batch.</summary>
    public long First { get; private set; }

    /// <summary>Gets the index that will be assigned to the next batch.</summary>
    public long Next => First + _entries.Count;

    /// <summary>Gets the time at which the most recently dropped batch was added, or null if none has been dropped.</summary>
    public TimeSpan? LastDropped { get; private set; }

    /// <summary>Appends a batch, which must not be modified afterward.</summary>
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

    /// <summary>Drops the oldest batches until the log is within its size and retention limits.</summary>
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

    /// <summary>Finds the index of the first batch added at or after the given time.</summary>
    public long FindSince(TimeSpan time)
    {
        long index = Next;
        while (index > First && _entries[index - 1].Added >= time)
        {
            index--;
        }

        return index;
    }

    /// <summary>Reads enough batches for one request or response, with their ages brought up to date.</summary>
    /// <param name="index">The index to start at. If that batch was dropped, reading starts at the oldest one retained.</param>
    /// <param name="batches">The collection to add the batches to.</param>
    /// <param name="exceptSender">A sender whose batches are skipped.</param>
    /// <returns>The index for the next read.</returns>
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

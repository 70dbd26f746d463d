// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Jobs;

/// <summary>Tracks the age and size of history records to decide which to evict. Not thread-safe.</summary>
/// <remarks>
/// The oldest record in the largest series is evicted first (max-min fairness), so a busy queue cannot push out a quiet one's history.
/// </remarks>
internal sealed class HistoryIndex
{
    // Cap each series, because a busy queue would fill any amount of space within seconds.
    private const long MaxRunBytes = 2 * 1024 * 1024;

    private static readonly Comparer<Record> ByEnd = Comparer<Record>.Create(
        static (a, b) => a.End != b.End ? a.End.CompareTo(b.End) : string.CompareOrdinal(b.Id, a.Id)
    );

    private readonly Dictionary<string, Record> _records = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Series> _series = new(StringComparer.Ordinal);
    private readonly SortedSet<Record> _byEnd = new(ByEnd);
    private readonly SortedSet<Series> _bySize = new(
        Comparer<Series>.Create(
            static (a, b) => a.Bytes != b.Bytes ? a.Bytes.CompareTo(b.Bytes) : string.CompareOrdinal(a.Prefix, b.Prefix)
        )
    );
    private readonly SortedSet<string> _tooLarge = new(StringComparer.Ordinal);

    public long Bytes { get; private set; }

    public bool Contains(string id) => _records.ContainsKey(id);

    /// <summary>Updates the index after a resource changes.</summary>
    /// <param name="id">The resource id.</param>
    /// <param name="current">The resource, or null if it was removed.</param>
    /// <param name="written">When the resource was last written.</param>
    public void Set(string id, Resource? current, DateTimeOffset written)
    {
        if (_records.Remove(id, out Record? old))
        {
            _byEnd.Remove(old);
            old.Series.Records.Remove(old);
            Resize(old.Series, -old.Bytes);
        }

        if (current is null || HistoryRecords.Parse(id) is not var (kind, prefix))
        {
            return;
        }

        if (!_series.TryGetValue(prefix, out Series? series))
        {
            series = new Series(prefix, kind);
            _series.Add(prefix, series);
        }

        var record = new Record(id, series, ClaimRecords.GetSize(current), written.AddClamped(GetLifetime(kind)));
        _records.Add(id, record);
        _byEnd.Add(record);
        series.Records.Add(record);
        Resize(series, record.Bytes);
    }

    /// <summary>Gets the ids of the next records to evict by age or size, if any.</summary>
    public List<string> FindRecordsToEvict(DateTimeOffset now, long limit)
    {
        if (_byEnd.Min?.End <= now)
        {
            return [.. _byEnd.TakeWhile(record => record.End <= now).Take(ClaimLimits.MaxBatch).Select(static record => record.Id)];
        }

        if (_tooLarge.Min is { } prefix)
        {
            return TakeOldest(_series[prefix], _series[prefix].Bytes - MaxRunBytes);
        }

        // Evict in small steps so that series of equal size shrink evenly.
        return Bytes > limit ? TakeOldest(_bySize.Max!, Math.Min(Bytes - limit, _bySize.Max!.Bytes / 16)) : [];
    }

    /// <summary>Gets the ids of all of a queue's records.</summary>
    public IEnumerable<string> GetRecords(string work) =>
        Enum.GetValues<HistorySeries>()
            .SelectMany(kind => _series.GetValueOrDefault(HistoryRecords.GetPrefix(kind, work))?.Records ?? Enumerable.Empty<Record>())
            .Select(static record => record.Id);

    private static TimeSpan GetLifetime(HistorySeries kind) =>
        kind switch
        {
            HistorySeries.Minutes => TimeSpan.FromMinutes(ClaimLimits.MaxHistoryMinutes),

            // Failed jobs and schedules can be kept indefinitely.
            HistorySeries.StackTraces or HistorySeries.Schedules => 2 * ClaimLimits.MaxDelay,
            _ => TimeSpan.FromHours(ClaimLimits.MaxHistoryHours),
        };

    private static List<string> TakeOldest(Series series, long bytes)
    {
        var ids = new List<string>();
        foreach (Record record in series.Records.Take(ClaimLimits.MaxBatch).TakeWhile(_ => bytes > 0))
        {
            ids.Add(record.Id);
            bytes -= record.Bytes;
        }

        return ids;
    }

    private void Resize(Series series, int change)
    {
        _bySize.Remove(series);
        series.Bytes += change;
        Bytes += change;
        bool isTooLarge =
            series.Bytes > MaxRunBytes
            && series.Kind is HistorySeries.Successes or HistorySeries.Failures or HistorySeries.Releases or HistorySeries.StackTraces;
        _ = isTooLarge ? _tooLarge.Add(series.Prefix) : _tooLarge.Remove(series.Prefix);
        _ = series.Records.Count > 0 ? _bySize.Add(series) : _series.Remove(series.Prefix);
    }

    private sealed record Record(string Id, Series Series, int Bytes, DateTimeOffset End);

    private sealed class Series(string prefix, HistorySeries kind)
    {
        public string Prefix => prefix;

        public HistorySeries Kind => kind;

        public SortedSet<Record> Records { get; } = new(ByEnd);

        public long Bytes { get; set; }
    }
}

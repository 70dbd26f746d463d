// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Store;

namespace Swarm.Jobs;

/// <summary>Aggregates recent per-minute or hourly statistics across queues. Not thread-safe.</summary>
internal sealed class PeriodSums
{
    private readonly bool _byHour;
    private readonly long _stepMs;
    private readonly long _firstMs;
    private readonly JobPeriod[] _sums;
    private readonly uint[] _backlog;

    public PeriodSums(bool byHour, int count, long nowMs)
    {
        _byHour = byHour;
        _stepMs = byHour ? HistoryRecords.HourMs : HistoryRecords.MinuteMs;
        _firstMs = nowMs - (nowMs % _stepMs) - ((count - 1) * _stepMs);
        _sums = [.. Enumerable.Range(0, count).Select(i => new JobPeriod { StartMs = _firstMs + (i * _stepMs) })];
        _backlog = new uint[count];
        KnownSinceMs = _firstMs;
    }

    /// <summary>Gets the start of the earliest period that is still available for all queues.</summary>
    public long KnownSinceMs { get; private set; }

    public IEnumerable<JobPeriod> Known => _sums.Where(period => period.StartMs >= KnownSinceMs);

    /// <summary>Adds a queue's statistics.</summary>
    /// <returns>The queue's totals and the start of its earliest available period.</returns>
    public (JobPeriod Total, long KnownSinceMs) Add(StoreView state, WorkStatus queue)
    {
        var total = new JobPeriod { StartMs = _firstMs };
        uint waiting = queue.Minute?.Waiting ?? 0;
        int filledFrom = _sums.Length;
        long missingMs = 0;
        Array.Clear(_backlog);
        foreach (JobPeriod period in ReadNewestFirst(state, queue).TakeWhile(period => period.StartMs >= _firstMs))
        {
            // A clock that was set back leaves periods in the future.
            int slot = Math.Min(GetSlot(period.StartMs), _sums.Length - 1);

            // An idle period has no record, but can still have a backlog.
            _backlog.AsSpan(Math.Min(slot + 1, filledFrom)..filledFrom).Fill(waiting);
            _backlog[slot] = Math.Max(_backlog[slot], period.MaxWaiting);
            JobPeriods.Add(total, period);
            JobPeriods.Add(_sums[slot], period.WithMaxWaiting(0));
            waiting = period.WaitingBefore;
            missingMs = period.PreviousMs;
            filledFrom = Math.Min(filledFrom, slot);
        }

        _backlog.AsSpan(..filledFrom).Fill(waiting);
        for (int slot = 0; slot < _sums.Length; slot++)
        {
            _sums[slot].MaxWaiting += _backlog[slot];
        }

        long knownSince = missingMs < _firstMs ? _firstMs : _firstMs + ((GetSlot(missingMs) + 1) * _stepMs);
        KnownSinceMs = Math.Max(KnownSinceMs, knownSince);
        return (total, knownSince);
    }

    private int GetSlot(long timeMs) => int.CreateSaturating((timeMs - _firstMs) / _stepMs);

    private IEnumerable<JobPeriod> ReadNewestFirst(StoreView state, WorkStatus queue)
    {
        string prefix = HistoryRecords.GetPrefix(_byHour ? HistorySeries.Hours : HistorySeries.Minutes, queue.Work);
        IEnumerable<JobPeriod?> stored = state
            .ResourcesByKind(HistoryRecords.Kind, prefix)
            .Select(static r => HistoryRecords.Read(r)?.Period);
        return stored.Prepend(_byHour && queue.Minute is not null ? JobPeriods.ToHour(queue.Minute) : queue.Minute).OfType<JobPeriod>();
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using State = Swarm.Api.Ext.Claim.Types.State;

namespace Swarm.Jobs;

/// <summary>Indexes a queue's waiting and failing jobs so that reports need no scan. Not thread-safe.</summary>
internal sealed class BacklogIndex
{
    private readonly SortedDictionary<long, int> _dueInSecond = [];
    private readonly Dictionary<string, int> _partitions = new(StringComparer.Ordinal);

    /// <summary>Gets the permanently failed jobs, newest first.</summary>
    public SortedSet<FailingJob> Failed { get; } = [];

    /// <summary>Gets the jobs awaiting a retry, most recent failure first.</summary>
    public SortedSet<FailingJob> Retrying { get; } = [];

    /// <summary>Gets the failed and retrying jobs, grouped by cause.</summary>
    public Dictionary<(ulong Cause, bool IsRetrying), SortedSet<FailingJob>> Causes { get; } = [];

    /// <summary>Gets the number of waiting jobs in each named partition.</summary>
    public IReadOnlyDictionary<string, int> Partitions => _partitions;

    /// <summary>Gets the time when the oldest job became due, rounded down to the second, or 0 if none is due.</summary>
    public long FindOldestMs(long nowMs)
    {
        long first = _dueInSecond.Keys.FirstOrDefault() * 1000;
        return first <= nowMs ? first : 0;
    }

    /// <summary>Updates the index when a job is added (1) or removed (-1).</summary>
    public void Count(ClaimEntry job, int sign)
    {
        if (job.Cause != 0)
        {
            CountFailure(job, sign);
        }

        if (job.State != State.Waiting)
        {
            return;
        }

        if (job.Partition.Length > 0 && (CollectionsMarshal.GetValueRefOrAddDefault(_partitions, job.Partition, out _) += sign) == 0)
        {
            _partitions.Remove(job.Partition);
        }

        if (!job.IsHeldBack)
        {
            long second = Math.Max(job.Due?.ToUnixTimeSeconds() ?? 0, job.SinceMs / 1000);
            _dueInSecond[second] = _dueInSecond.GetValueOrDefault(second) + sign;
            if (_dueInSecond[second] == 0)
            {
                _dueInSecond.Remove(second);
            }
        }
    }

    private void CountFailure(ClaimEntry entry, int sign)
    {
        var job = new FailingJob(entry.SinceMs, entry.Id);
        (ulong, bool IsRetrying) cause = (entry.Cause, entry.State == State.Waiting);
        SortedSet<FailingJob> all = cause.IsRetrying ? Retrying : Failed;
        if (sign > 0)
        {
            all.Add(job);
            (CollectionsMarshal.GetValueRefOrAddDefault(Causes, cause, out _) ??= []).Add(job);
            return;
        }

        all.Remove(job);
        if (Causes[cause].Remove(job) && Causes[cause].Count == 0)
        {
            Causes.Remove(cause);
        }
    }
}

/// <summary>The sort key for failure lists, newest first.</summary>
internal readonly record struct FailingJob(long SinceMs, string Id) : IComparable<FailingJob>
{
    public int CompareTo(FailingJob other) =>
        SinceMs != other.SinceMs ? other.SinceMs.CompareTo(SinceMs) : string.CompareOrdinal(Id, other.Id);
}

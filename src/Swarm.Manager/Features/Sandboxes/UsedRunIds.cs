// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Indexes the tombstones that keep a run with an expired result from starting again. Not thread-safe.</summary>
/// <remarks>
/// A tombstone lasts a day, or until too many newer ones exist. While the job that started its run is stored, and so can be retried, it
/// does neither. Those tombstones have a byte limit instead, at which new runs are refused.
/// </remarks>
/// <param name="maxEvictable">The maximum number of tombstones without a job.</param>
/// <param name="getMaxBytes">Gets the size limit for those with a job.</param>
internal sealed class UsedRunIds(int maxEvictable, Func<IStoreReader, long> getMaxBytes)
{
    // The resource around a record, which repeats its key as its name.
    private const int Overhead = 256;

    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(24);

    private readonly SortedSet<Tombstone> _evictable = new(Comparer<Tombstone>.Create(Tombstone.Compare));
    private readonly Dictionary<string, SortedSet<string>> _keysByJob = new(StringComparer.Ordinal);
    private long _bytes;

    /// <summary>Gets the keys of the tombstones that a job holds.</summary>
    public IEnumerable<string> GetKeys(string jobResourceId) => _keysByJob.GetValueOrDefault(jobResourceId) ?? Enumerable.Empty<string>();

    public void Add(string key, SandboxRecord tombstone)
    {
        if (tombstone.JobResourceId.Length == 0)
        {
            _evictable.Add(new Tombstone(tombstone.LifetimeSince.ToDateTimeOffset(), key));
            return;
        }

        _bytes += Overhead + tombstone.CalculateSize();
        if (!_keysByJob.TryGetValue(tombstone.JobResourceId, out SortedSet<string>? keys))
        {
            keys = new SortedSet<string>(StringComparer.Ordinal);
            _keysByJob.Add(tombstone.JobResourceId, keys);
        }

        keys.Add(key);
    }

    public void Remove(string key, SandboxRecord tombstone)
    {
        if (!_keysByJob.TryGetValue(tombstone.JobResourceId, out SortedSet<string>? keys))
        {
            _evictable.Remove(new Tombstone(tombstone.LifetimeSince.ToDateTimeOffset(), key));
            return;
        }

        _bytes -= Overhead + tombstone.CalculateSize();
        keys.Remove(key);
        if (keys.Count == 0)
        {
            _keysByJob.Remove(tombstone.JobResourceId);
        }
    }

    /// <summary>Checks that a job can start another run.</summary>
    /// <exception cref="SwarmException">ResourceExhausted: too many IDs are remembered.</exception>
    public void RequireRoom(IStoreReader state)
    {
        if (_bytes >= getMaxBytes(state))
        {
            throw new SwarmException(
                SwarmErrorCode.ResourceExhausted,
                $"the cluster can't remember more run IDs for its {_keysByJob.Count} stored jobs. Retry or delete failed jobs, shorten "
                    + "their Retention, or give the smallest manager more memory"
            );
        }
    }

    /// <summary>Replaces a finished run's record with a tombstone, or releases a tombstone whose job is gone.</summary>
    public void Save(IStoreTransaction tx, string key, SandboxRecord record)
    {
        bool hasJob = tx.Get<Resource>(record.JobResourceId) is not null;
        if (!hasJob && _evictable.Count >= maxEvictable)
        {
            tx.Remove<Resource>(_evictable.Min.Key);
        }

        TaskExit? exit = record.Info.Exit;
        var tombstone = new SandboxRecord
        {
            IsTombstone = true,
            Info = new SandboxInfo
            {
                TaskId = record.Info.TaskId,
                Exit = exit is null ? null : new TaskExit { Outcome = exit.Outcome, ExitCode = exit.ExitCode },
            },
            Limits = new SandboxSpec { Lifetime = Lifetime.ToDuration() },
            LifetimeSince = tx.Now,
            JobResourceId = hasJob ? record.JobResourceId : "",
        };
        SandboxRecords.Save(tx, key, tombstone);
    }

    private readonly record struct Tombstone(DateTimeOffset Since, string Key)
    {
        public static int Compare(Tombstone a, Tombstone b) =>
            a.Since == b.Since ? string.CompareOrdinal(a.Key, b.Key) : a.Since.CompareTo(b.Since);
    }
}

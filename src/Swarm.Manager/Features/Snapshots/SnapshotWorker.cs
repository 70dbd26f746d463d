// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Manager;

/// <summary>A kind of work that the leader does for snapshots. Each job first checks whether it is needed.</summary>
internal enum SnapshotJob
{
    Protect,
    Operation,
    Replicate,
    Collect,
}

/// <summary>Runs one term's jobs, one at a time for each key, and retries those that fail. Runs only in the switchboard's mailbox.</summary>
internal sealed partial class SnapshotWorker(SnapshotContext context, CancellationToken endOfTerm)
{
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(5);

    // A service may be waiting for an operation's undo.
    private static readonly TimeSpan MaxOperationDelay = TimeSpan.FromSeconds(20);

    private readonly Dictionary<(SnapshotJob, string), Job> _jobs = [];
    private readonly Dictionary<string, CancellationTokenSource> _operations = new(StringComparer.Ordinal);
    private readonly SnapshotTransfers _transfers = new(context);
    private TimeSpan _collectionDelay;

    public Mailbox Mailbox => context.Mailbox;

    private WorkspaceSaver Saver => field ??= new WorkspaceSaver(context, _transfers);

    /// <summary>Gets whether a snapshot that is being taken will name the copy of an image. Thread-safe.</summary>
    public bool IsImagePinned(string id) => context.ImagesInUse.Contains(id);

    /// <summary>A collection lists all of a node's layers, so it waits for more changes, and longer in a large cluster.</summary>
    public void Collect(string nodeId, int records)
    {
        _collectionDelay = TimeSpan.FromMilliseconds(2_000 + (4 * records));
        Request(SnapshotJob.Collect, nodeId);
    }

    public void Request(SnapshotJob kind, string key)
    {
        if (_jobs.TryGetValue((kind, key), out Job? job))
        {
            job.IsRequested = true;
        }
        else if (!endOfTerm.IsCancellationRequested)
        {
            _jobs[(kind, key)] = job = new Job();
            context.Mailbox.Observe(RunAsync(kind, key, job));
        }
    }

    /// <summary>Ends a job's wait after a failure, because whatever failed it may have changed.</summary>
    public void Retry(SnapshotJob kind, string key)
    {
        Request(kind, key);
        _jobs.GetValueOrDefault((kind, key))?.Waiting?.Cancel();
    }

    public void RetryAll() => _jobs.Values.ToList().ForEach(static job => job.Waiting?.Cancel());

    public void CancelOperation(string id) => _operations.GetValueOrDefault(id)?.Cancel();

    [LoggerMessage(EventId = 247, Level = LogLevel.Error, Message = "The snapshot job {Job} for {Key} failed, and will be retried")]
    private static partial void JobFailed(ILogger logger, SnapshotJob job, string key, Exception error);

    private async Task RunAsync(SnapshotJob kind, string key, Job job)
    {
        try
        {
            for (int failures = 0; job.IsRequested || failures > 0; )
            {
                TimeSpan maxDelay = kind == SnapshotJob.Operation ? MaxOperationDelay : MaxRetryDelay;
                await WaitAsync(job, failures > 0 ? ExponentialBackoff.GetDelay(MinRetryDelay, maxDelay, failures) : TimeSpan.Zero);
                await Task.Delay(kind == SnapshotJob.Collect ? _collectionDelay : TimeSpan.Zero, context.Mailbox.Time, endOfTerm);
                job.IsRequested = false;
                failures = await TryRunAsync(kind, key) ? 0 : failures + 1;
            }
        }
        catch (OperationCanceledException) when (endOfTerm.IsCancellationRequested)
        {
            // The next leader starts over from the records.
        }
        finally
        {
            _jobs.Remove((kind, key));
        }
    }

    private async Task WaitAsync(Job job, TimeSpan delay)
    {
        using var waiting = CancellationTokenSource.CreateLinkedTokenSource(endOfTerm);
        job.Waiting = waiting;
        try
        {
            await Task.Delay(delay, context.Mailbox.Time, waiting.Token);
        }
        catch (OperationCanceledException) when (!endOfTerm.IsCancellationRequested)
        {
            // It is retried early.
        }
        finally
        {
            job.Waiting = null;
        }
    }

    private async Task<bool> TryRunAsync(SnapshotJob kind, string key)
    {
        try
        {
            // The change that asked for this job may not be committed yet.
            await context.UpdateAsync("snapshot.wait", static _ => { }, endOfTerm);
            return await (
                kind switch
                {
                    SnapshotJob.Protect => Saver.ProtectAsync(key, endOfTerm),
                    SnapshotJob.Operation => RunOperationAsync(key),
                    SnapshotJob.Replicate => _transfers.ReplicateAsync(key, endOfTerm),
                    _ => new UnusedLayers(context, _transfers).CollectAsync(key, endOfTerm),
                }
            );
        }
        catch (Exception e) when (!(e is OperationCanceledException && endOfTerm.IsCancellationRequested))
        {
            if (e is not (SwarmException or OperationCanceledException))
            {
                JobFailed(context.Manager.CreateLogger<SnapshotWorker>(), kind, key, e);
            }

            return false;
        }
    }

    private async Task<bool> RunOperationAsync(string id)
    {
        using var canceled = CancellationTokenSource.CreateLinkedTokenSource(endOfTerm);
        _operations[id] = canceled;
        try
        {
            return DataOperationRecords.Find(context.State, id) is not { } operation
                || await new OperationCalls(context, _transfers, Saver, operation).RunAsync(canceled.Token);
        }
        catch (OperationCanceledException) when (!endOfTerm.IsCancellationRequested)
        {
            // The operation has failed, and its undo is next.
            Request(SnapshotJob.Operation, id);
            return true;
        }
        finally
        {
            _operations.Remove(id);
        }
    }

    private sealed class Job
    {
        public bool IsRequested { get; set; } = true;

        public CancellationTokenSource? Waiting { get; set; }
    }
}

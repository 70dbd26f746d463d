// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Agent.Statuses;

/// <summary>
/// Decides which task statuses to report. Each task's latest status is sent once per session and whenever it changes, with at most one
/// batch in flight. This state machine is deterministic, uses no clock or I/O, and is not thread-safe.
/// </summary>
internal sealed class StatusReporterMachine(int maxBatch)
{
    // Keeps batches well below the message size limit.
    private const int MaxBatchBytes = 1024 * 1024;

    private readonly SortedDictionary<string, ClusterTaskStatus> _latest = new(StringComparer.Ordinal);

    // Pending tasks in the order they changed, and an index from task ID to queue position.
    private readonly SortedDictionary<long, string> _queue = [];
    private readonly SortedDictionary<string, long> _positions = new(StringComparer.Ordinal);
    private List<(string TaskId, ClusterTaskStatus Status)>? _inFlight;
    private int _singleBatchesLeft;
    private long _next;
    private bool _open;

    /// <summary>True if the manager has acknowledged all statuses in this session.</summary>
    internal bool IsAllReported => _open && _queue.Count == 0 && _inFlight is null;

    /// <summary>Sets the latest status of a task.</summary>
    /// <param name="status">The status, which must not be modified afterward.</param>
    internal void Set(string taskId, ClusterTaskStatus status)
    {
        _latest[taskId] = status;
        Enqueue(taskId);
    }

    /// <summary>Stops reporting a task that is no longer assigned.</summary>
    internal void Remove(string taskId)
    {
        _latest.Remove(taskId);
        Dequeue(taskId);
    }

    /// <summary>Requeues all statuses for a new session, which may be with a different manager.</summary>
    internal void SessionOpened()
    {
        _open = true;
        _inFlight = null;
        foreach (string taskId in _latest.Keys)
        {
            Enqueue(taskId);
        }
    }

    /// <summary>Pauses reporting until the next session.</summary>
    internal void SessionLost()
    {
        _open = false;
        _inFlight = null;
        _singleBatchesLeft = 0;
    }

    /// <summary>Gets the next batch.</summary>
    /// <returns>The statuses in the order they changed, or null if a batch is in flight or there is nothing to report.</returns>
    internal IReadOnlyList<(string TaskId, ClusterTaskStatus Status)>? TryTakeBatch()
    {
        if (!_open || _inFlight is not null || _queue.Count == 0)
        {
            return null;
        }

        int max = _singleBatchesLeft > 0 ? 1 : maxBatch;
        int bytes = 0;
        var batch = new List<(string TaskId, ClusterTaskStatus Status)>();
        while (batch.Count < max && _queue.Count > 0)
        {
            string taskId = _queue.First().Value;
            ClusterTaskStatus status = _latest[taskId];
            bytes += status.CalculateSize();
            if (batch.Count > 0 && bytes > MaxBatchBytes)
            {
                break;
            }

            Dequeue(taskId);
            batch.Add((taskId, status));
        }

        _singleBatchesLeft = Math.Max(0, _singleBatchesLeft - 1);
        _inFlight = batch;
        return batch;
    }

    /// <summary>Records that the manager acknowledged the in-flight batch.</summary>
    internal void BatchAcknowledged() => _inFlight = null;

    /// <summary>Requeues the statuses of a failed batch, unless they have been superseded.</summary>
    internal void BatchFailed()
    {
        foreach ((string taskId, ClusterTaskStatus status) in _inFlight ?? [])
        {
            if (_latest.TryGetValue(taskId, out ClusterTaskStatus? latest) && ReferenceEquals(latest, status))
            {
                Enqueue(taskId);
            }
        }

        _inFlight = null;
    }

    /// <summary>
    /// Handles permanent rejection of the in-flight batch by resending its statuses individually, so that one invalid status cannot block
    /// the rest. An individually rejected status is not resent in this session.
    /// </summary>
    /// <returns>The ID of the task whose status was rejected, or null if the batch held several statuses.</returns>
    internal string? BatchRejected()
    {
        if (_inFlight is { Count: 1 } single)
        {
            _inFlight = null;
            return single[0].TaskId;
        }

        _singleBatchesLeft = Math.Max(_singleBatchesLeft, _inFlight?.Count ?? 0);
        var rejected = _inFlight ?? [];
        BatchFailed();
        MoveToFront(rejected);
        return null;
    }

    private void MoveToFront(List<(string TaskId, ClusterTaskStatus Status)> rejected)
    {
        long front = (_queue.Count > 0 ? _queue.First().Key : _next) - rejected.Count;
        foreach ((string taskId, _) in rejected)
        {
            if (_positions.TryGetValue(taskId, out long place))
            {
                _queue.Remove(place);
                _queue[front] = taskId;
                _positions[taskId] = front;
                front++;
            }
        }
    }

    private void Enqueue(string taskId)
    {
        if (!_positions.ContainsKey(taskId))
        {
            _positions[taskId] = _next;
            _queue[_next] = taskId;
            _next++;
        }
    }

    private void Dequeue(string taskId)
    {
        if (_positions.Remove(taskId, out long place))
        {
            _queue.Remove(place);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Agent.Statuses;

/// <summary>
/// Decides which task statuses to report. Reports the latest status of each task once per session, and again after each change. Only one
/// batch is in flight. Later changes wait for the next batch. Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
internal sealed class StatusReporterMachine(int maxBatch)
{
    // The maximum size of a batch. It is far below the maximum size of a message.
    private const int MaxBatchBytes = 1024 * 1024;

    private readonly SortedDictionary<string, ClusterTaskStatus> _latest = new(StringComparer.Ordinal);

    // The pending tasks in the order of their changes. The second map finds the position of a task in the queue.
    private readonly SortedDictionary<long, string> _queue = [];
    private readonly SortedDictionary<string, long> _positions = new(StringComparer.Ordinal);
    private List<(string TaskId, ClusterTaskStatus Status)>? _inFlight;
    private int _singleBatchesLeft;
    private long _next;
    private bool _open;

    /// <summary>True if the manager has acknowledged all statuses in this session.</summary>
    internal bool IsAllReported => _open && _queue.Count == 0 && _inFlight is null;

    /// <summary>Sets the latest status of a task.</summary>
    /// <param name="status">The status. Do not change it afterwards.</param>
    internal void Set(string taskId, ClusterTaskStatus status)
    {
        _latest[taskId] = status;
        Enqueue(taskId);
    }

    /// <summary>Removes a task that is no longer assigned. Its status is not reported any longer.</summary>
    internal void Remove(string taskId)
    {
        _latest.Remove(taskId);
        Dequeue(taskId);
    }

    /// <summary>Starts a new session. All statuses are reported again, because the manager may be a different one.</summary>
    internal void SessionOpened()
    {
        _open = true;
        _inFlight = null;
        foreach (string taskId in _latest.Keys)
        {
            Enqueue(taskId);
        }
    }

    /// <summary>Ends the session. Nothing is sent until the next session.</summary>
    internal void SessionLost()
    {
        _open = false;
        _inFlight = null;
        _singleBatchesLeft = 0;
    }

    /// <summary>Gets the next batch.</summary>
    /// <returns>The statuses in the order of their changes. Null if a batch is in flight or there is nothing to report.</returns>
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

    /// <summary>The manager acknowledged the batch in flight.</summary>
    internal void BatchAcknowledged() => _inFlight = null;

    /// <summary>The batch in flight failed. Its statuses are queued again, except those that have changed.</summary>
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
    /// The manager rejected the batch in flight permanently. The statuses of this batch are then sent one by one, so that one invalid
    /// status does not block the others. If a single status is rejected, it is not sent again in this session.
    /// </summary>
    /// <returns>The id of the task whose status was rejected. Null if the batch had several statuses.</returns>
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

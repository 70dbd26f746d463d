// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using StatusWrite = Swarm.Manager.DispatcherCommand.StatusWrite;
using Update = Swarm.Api.UpdateTaskStatusRequest.Types.TaskStatusUpdate;

namespace Swarm.Manager;

/// <summary>
/// Writes task statuses reported by nodes. The first report is written immediately, and reports that arrive during a write are briefly held
/// for batching. A report is acknowledged once all its statuses are written. Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">The validated options.</param>
/// <param name="managerNodeId">This manager's node ID, recorded in the task statuses it writes.</param>
/// <param name="outputs">Receives the writes and the responses.</param>
internal sealed class TaskStatusReports(DispatcherOptions options, string managerNodeId, DispatcherOutputs outputs)
{
    private const int MaxStatusBytes = 64 * 1024;
    private const long MaxWaitingBytes = 512 * 1024 * 1024;

    private readonly Queue<StatusWrite> _waiting = new();
    private readonly Dictionary<long, IReadOnlyList<StatusWrite>> _inFlight = [];
    private readonly SortedDictionary<long, (int Left, SwarmException? Error)> _requests = [];
    private DateTimeOffset _oldest;
    private long _waitingBytes;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Validates and queues a node's report.</summary>
    /// <param name="request">The request ID.</param>
    /// <param name="updates">The task statuses.</param>
    /// <param name="view">The latest state.</param>
    /// <exception cref="SwarmException">The report is invalid or the queue is full. Nothing is written.</exception>
    public void Add(long request, string nodeId, IReadOnlyList<Update> updates, IStoreReader view, DateTimeOffset now)
    {
        List<StatusWrite> writes = Check(request, nodeId, updates, view);
        if (writes.Count == 0)
        {
            outputs.Respond(request, null);
            return;
        }

        if (_waiting.Count == 0)
        {
            _oldest = now;
        }

        _requests.Add(request, (writes.Count, null));
        writes.ForEach(_waiting.Enqueue);
        _waitingBytes += writes.Sum(static w => (long)w.Size);
        PostNext(now);
    }

    /// <summary>Handles a completed status write. Unrelated writes are ignored.</summary>
    /// <param name="write">The write ID.</param>
    /// <param name="error">The error, or null on success.</param>
    public void OnPosted(long write, SwarmException? error, DateTimeOffset now)
    {
        if (!_inFlight.Remove(write, out IReadOnlyList<StatusWrite>? statuses))
        {
            return;
        }

        foreach (StatusWrite status in statuses)
        {
            (int left, SwarmException? first) = _requests[status.Request];
            first ??= error;
            if (left > 1)
            {
                _requests[status.Request] = (left - 1, first);
            }
            else
            {
                _requests.Remove(status.Request);
                outputs.Respond(status.Request, first);
            }
        }

        PostNext(now);
    }

    /// <summary>Processes the timer if it is due.</summary>
    public void OnTimer(DateTimeOffset now)
    {
        if (NextTimer <= now)
        {
            NextTimer = null;
            PostNext(now);
        }
    }

    /// <summary>Fails all pending reports. Results of in-flight writes will be ignored.</summary>
    public void Clear(SwarmException error)
    {
        foreach (long request in _requests.Keys)
        {
            outputs.Respond(request, error);
        }

        _requests.Clear();
        _waiting.Clear();
        _waitingBytes = 0;
        _inFlight.Clear();
        NextTimer = null;
    }

    private List<StatusWrite> Check(long request, string nodeId, IReadOnlyList<Update> updates, IStoreReader view)
    {
        var writes = new List<StatusWrite>(updates.Count);
        foreach (Update update in updates)
        {
            // A removed task is not an error. The next assignments message tells the node to remove it.
            if (update.Status is null || view.Get<ClusterTask>(update.TaskId) is not { } task)
            {
                continue;
            }

            if (task.NodeId != nodeId)
            {
                throw new SwarmException(SwarmErrorCode.PermissionDenied, "cannot update a task not assigned this node");
            }

            int size = update.Status.CalculateSize();
            if (size > MaxStatusBytes)
            {
                throw new SwarmException(
                    SwarmErrorCode.InvalidArgument,
                    $"the status of task {update.TaskId} is {size} bytes, which exceeds the limit of {MaxStatusBytes}"
                );
            }

            writes.Add(new StatusWrite(nodeId, update.TaskId, update.Status, request, size + task.CalculateSize()));
        }

        if (
            writes.Count > 0
            && _waiting.Count > 0
            && (_waiting.Count + writes.Count > options.MaxStatusQueue || _waitingBytes > MaxWaitingBytes)
        )
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, "too many task status updates are pending. Try again in a moment");
        }

        return writes;
    }

    private void PostNext(DateTimeOffset now)
    {
        while (_waiting.Count > 0 && _inFlight.Count < options.MaxWritesInFlight)
        {
            DateTimeOffset due = _oldest + DispatcherOptions.StatusBatchDelay;
            if (_inFlight.Count > 0 && now < due && _waiting.Count < options.MaxWriteItems)
            {
                NextTimer = due;
                return;
            }

            List<StatusWrite> batch = TakeBatch();
            _inFlight.Add(outputs.Post(new DispatcherCommand.WriteStatuses(managerNodeId, batch)), batch);
        }

        if (_waiting.Count == 0)
        {
            NextTimer = null;
        }
    }

    private List<StatusWrite> TakeBatch()
    {
        var batch = new List<StatusWrite>();
        int bytes = 0;
        while (
            _waiting.TryPeek(out StatusWrite? next)
            && (batch.Count == 0 || (batch.Count < options.MaxWriteItems && bytes + next.Size <= DispatcherOptions.MaxWriteBytes))
        )
        {
            batch.Add(_waiting.Dequeue());
            bytes += next.Size;
        }

        _waitingBytes -= bytes;
        return batch;
    }
}

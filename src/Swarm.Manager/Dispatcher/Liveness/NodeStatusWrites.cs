// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using NodeWrite = Swarm.Manager.DispatcherCommand.NodeWrite;

namespace Swarm.Manager;

/// <summary>
/// Writes the status of nodes to the store. Only one write is in flight, so an earlier status cannot overwrite a later status. Meanwhile,
/// new statuses wait, and the statuses of one node are combined. After an error, a status is written again until it is stored.
/// Deterministic state machine without clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">Settings. They must be valid.</param>
/// <param name="outputs">Receives the writes.</param>
internal sealed class NodeStatusWrites(DispatcherOptions options, DispatcherOutputs outputs)
{
    private const int MaxNodesWithoutPause = 100;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // When many nodes connect one after the other, each would otherwise need its own log entry, and a flush on all managers.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly SortedDictionary<string, NodeWrite> _waiting = new(StringComparer.Ordinal);
    private List<NodeWrite> _inFlight = [];
    private long _write;
    private bool _isBehind;

    /// <summary>The time of the next <see cref="OnTimer"/> call. Null if no timer is set.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Adds a status. Call <see cref="PostNext"/> to write it.</summary>
    /// <param name="state">The new state.</param>
    /// <param name="message">The reason of the state. Can be empty.</param>
    /// <param name="addr">The new address. Null if it does not change.</param>
    /// <param name="description">The new description. Null if it does not change.</param>
    public void Add(string nodeId, NodeStatus.Types.State state, string message, string? addr = null, NodeDescription? description = null)
    {
        NodeWrite? waiting = _waiting.GetValueOrDefault(nodeId);
        _waiting[nodeId] = new NodeWrite(nodeId, state, message, addr ?? waiting?.Addr, description ?? waiting?.Description);
    }

    /// <summary>Removes the waiting status of a node that was removed.</summary>
    public void Remove(string nodeId) => _waiting.Remove(nodeId);

    /// <summary>Writes the waiting statuses, unless a write is in flight or the delay after a write is not over.</summary>
    public void PostNext(IStoreReader view)
    {
        if (_write != 0 || NextTimer is not null || _waiting.Count == 0)
        {
            return;
        }

        int bytes = 0;
        foreach (NodeWrite write in _waiting.Values.OrderBy(GetExtraRetries))
        {
            int size = (view.Get<Node>(write.NodeId)?.CalculateSize() ?? 0) + (write.Description?.CalculateSize() ?? 0);
            bool isFull = _inFlight.Count >= options.MaxWriteItems || bytes + size > DispatcherOptions.MaxWriteBytes;
            if (_inFlight.Count > 0 && (GetExtraRetries(write) > 0 || isFull))
            {
                break;
            }

            _inFlight.Add(write);
            bytes += size;
        }

        _inFlight.ForEach(write => _waiting.Remove(write.NodeId));
        _isBehind = _waiting.Count > 0;
        _write = outputs.Post(new DispatcherCommand.WriteNodes(_inFlight));
    }

    /// <summary>
    /// Processes the result of a write, and writes the next statuses; in a large cluster after a pause. After an error, the same statuses are
    /// written again later. Ignores results of other writes.
    /// </summary>
    /// <param name="write">The number of the write.</param>
    /// <param name="error">The error. Null after success.</param>
    /// <param name="view">The latest state.</param>
    public void OnPosted(long write, SwarmException? error, IStoreReader view, DateTimeOffset now)
    {
        if (write != _write)
        {
            return;
        }

        List<NodeWrite> ended = _inFlight;
        _inFlight = [];
        _write = 0;
        if (error is null)
        {
            if (!_isBehind && view.Count<Node>() > MaxNodesWithoutPause)
            {
                NextTimer = now + Pause;
            }

            PostNext(view);
            return;
        }

        NextTimer ??= now + RetryDelay;
        foreach (NodeWrite status in ended.Where(s => view.Get<Node>(s.NodeId) is not null))
        {
            Retry(status);
        }
    }

    /// <summary>Processes the timer if it is due.</summary>
    public void OnTimer(IStoreReader view, DateTimeOffset now)
    {
        if (NextTimer <= now)
        {
            NextTimer = null;
            PostNext(view);
        }
    }

    // One status can be the reason why a write always fails. So a status with many errors is written alone, after all other statuses.
    private int GetExtraRetries(NodeWrite write) => Math.Max(0, write.Retries - options.NodeWriteRetries);

    private void Retry(NodeWrite failed)
    {
        // Keep a newer status of the same node, and add only the values that it does not set.
        NodeWrite newest = _waiting.GetValueOrDefault(failed.NodeId, failed);
        _waiting[failed.NodeId] = newest with
        {
            Addr = newest.Addr ?? failed.Addr,
            Description = newest.Description ?? failed.Description,
            Retries = failed.Retries + 1,
        };
    }
}

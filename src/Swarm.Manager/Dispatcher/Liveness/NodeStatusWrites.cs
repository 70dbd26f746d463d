// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using NodeWrite = Swarm.Manager.DispatcherCommand.NodeWrite;

namespace Swarm.Manager;

/// <summary>
/// Writes node statuses to the store, one write at a time so that an older status cannot overwrite a newer one. Pending statuses are
/// coalesced per node, and failed writes are retried until they succeed. Deterministic, with no clock or I/O. Not thread-safe.
/// </summary>
/// <param name="options">The validated options.</param>
/// <param name="outputs">Receives the writes.</param>
internal sealed class NodeStatusWrites(DispatcherOptions options, DispatcherOutputs outputs)
{
    private const int MaxNodesWithoutPause = 100;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // Without a pause, each node in a burst of connections would cost a log entry and a flush on every manager.
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly SortedDictionary<string, NodeWrite> _waiting = new(StringComparer.Ordinal);
    private List<NodeWrite> _inFlight = [];
    private long _write;
    private bool _isBehind;

    /// <summary>Gets the time when <see cref="OnTimer"/> is next due, or null if no timer is set.</summary>
    public DateTimeOffset? NextTimer { get; private set; }

    /// <summary>Adds a status. Call <see cref="PostNext"/> to write it.</summary>
    /// <param name="state">The new state.</param>
    /// <param name="message">The reason for the state. May be empty.</param>
    /// <param name="addr">The new address, or null if unchanged.</param>
    /// <param name="description">The new description, or null if unchanged.</param>
    public void Add(string nodeId, NodeStatus.Types.State state, string message, string? addr = null, NodeDescription? description = null)
    {
        NodeWrite? waiting = _waiting.GetValueOrDefault(nodeId);
        _waiting[nodeId] = new NodeWrite(nodeId, state, message, addr ?? waiting?.Addr, description ?? waiting?.Description);
    }

    /// <summary>Discards a removed node's pending status.</summary>
    public void Remove(string nodeId) => _waiting.Remove(nodeId);

    /// <summary>Writes the pending statuses, unless a write is in flight or the delay between writes has not elapsed.</summary>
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
    /// Handles a completed write and starts the next one, pausing first in large clusters. Failed statuses are retried later. Unrelated
    /// writes are ignored.
    /// </summary>
    /// <param name="write">The write ID.</param>
    /// <param name="error">The error, or null on success.</param>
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

    // One bad status can fail every batch it is in, so a status that keeps failing is written alone, after the others.
    private int GetExtraRetries(NodeWrite write) => Math.Max(0, write.Retries - options.NodeWriteRetries);

    private void Retry(NodeWrite failed)
    {
        // If the node has a newer status, keep it and fill in only the values it leaves unset.
        NodeWrite newest = _waiting.GetValueOrDefault(failed.NodeId, failed);
        _waiting[failed.NodeId] = newest with
        {
            Addr = newest.Addr ?? failed.Addr,
            Description = newest.Description ?? failed.Description,
            Retries = failed.Retries + 1,
        };
    }
}

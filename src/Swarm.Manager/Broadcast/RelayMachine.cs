// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Manager;

/// <summary>Appends what the hosts send to one log, which all of them read. Pure, and not thread-safe.</summary>
/// <param name="id">Identifies this log.</param>
internal sealed class RelayMachine(string id)
{
    private readonly BatchLog _log = new(2 * BroadcastLimits.BufferBytes);
    private readonly List<RelayCaller> _callers = [];

    public bool IsEmpty => _callers.Count == 0 && _log.First == _log.Next;

    public RelayCaller Open(RelayRequest first, TimeSpan now)
    {
        var caller = new RelayCaller(first.Sender) { LastHeard = now, NeedsResponse = true };
        if (first.Position?.Relay == id)
        {
            caller.Index = Math.Min(first.Position.Index, _log.Next);
        }
        else
        {
            TimeSpan since = now - TimeSpan.FromMilliseconds(Math.Clamp(first.MaxAgeMs, 0, (long)now.TotalMilliseconds + 1));
            caller.Index = _log.LastDropped >= since ? 0 : _log.FindSince(since);
        }

        _callers.Add(caller);
        return caller;
    }

    /// <returns>True if the request has news that must not wait for the next status of the other callers.</returns>
    public bool Receive(RelayCaller caller, RelayRequest request, TimeSpan now)
    {
        bool isUrgent = false;
        caller.LastHeard = now;
        foreach (BroadcastBatch batch in request.Batches)
        {
            batch.Sender = caller.Sender;
            if (batch.Kind == Kind.Messages)
            {
                _log.Add(batch, now);
                isUrgent = true;
                continue;
            }

            if (batch.First != caller.Status?.First || batch.Epoch != caller.Status.Epoch)
            {
                _log.Add(batch, now);
            }

            // This relay can be the only one that knows of the end, and the next to stop.
            isUrgent |= batch.Epoch == BroadcastLimits.LastEpoch;
            caller.Status = batch;
            caller.NeedsResponse = true;
        }

        return isUrgent;
    }

    /// <summary>Gets the next response for a caller. Null if there is nothing to say.</summary>
    public RelayResponse? Read(RelayCaller caller, TimeSpan now)
    {
        if (caller.Index == _log.Next && !caller.NeedsResponse)
        {
            return null;
        }

        var response = new RelayResponse { HasDropped = caller.Index < _log.First };
        caller.Index = _log.Read(caller.Index, now, response.Batches, exceptSender: caller.Sender);
        response.Position = new RelayPosition { Relay = id, Index = caller.Index };
        bool isNeeded = caller.NeedsResponse || response.HasDropped || response.Batches.Count > 0;
        caller.NeedsResponse = false;
        return isNeeded ? response : null;
    }

    public void Close(RelayCaller caller, TimeSpan now)
    {
        _callers.Remove(caller);
        if (caller.Status is { Epoch: not BroadcastLimits.LastEpoch } status)
        {
            _log.Add(status.WithKind(Kind.Lost), now);
        }
    }

    /// <returns>The callers that have been silent for too long.</returns>
    public List<RelayCaller> Tick(TimeSpan now)
    {
        _log.Trim(now);
        return _callers.FindAll(caller => now - caller.LastHeard >= BroadcastLimits.MaxSilence);
    }
}

/// <summary>One open call of a host.</summary>
internal sealed class RelayCaller(string sender)
{
    public string Sender => sender;

    /// <summary>Gets or sets the index of the next batch that it gets.</summary>
    public long Index { get; set; }

    public TimeSpan LastHeard { get; set; }

    public BroadcastBatch? Status { get; set; }

    public bool NeedsResponse { get; set; }
}

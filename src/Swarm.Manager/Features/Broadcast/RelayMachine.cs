// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Manager;

/// <summary>Appends messages from hosts to a shared log that every host reads. Performs no I/O and is not thread-safe.</summary>
internal sealed class RelayMachine
{
    private readonly string _id;
    private readonly BatchLog _log;
    private readonly BatchLog _forwarded = new(2 * BroadcastLimits.BufferBytes);
    private readonly DroppedBatches _dropped = new();
    private readonly List<RelayCaller> _callers = [];
    private readonly DetourPlanner _detours;

    /// <param name="id">Identifies this log.</param>
    public RelayMachine(string id)
    {
        _id = id;
        _log = new BatchLog(2 * BroadcastLimits.BufferBytes, _dropped.Add);
        _detours = new DetourPlanner(_callers);
    }

    public bool IsEmpty => _callers.Count == 0 && IsDrained;

    public bool IsDrained => _log.First == _log.Next && _forwarded.First == _forwarded.Next;

    public RelayCaller Open(RelayRequest first, TimeSpan now)
    {
        string hostname = first.Hostname[..Math.Min(first.Hostname.Length, BroadcastLimits.MaxNameLength)];
        var caller = new RelayCaller(first.Sender, hostname) { LastHeard = now, NeedsResponse = true };
        if (first.Position?.Relay == _id)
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

    /// <returns>True if the other callers must be notified immediately rather than at their next status update.</returns>
    public bool Receive(RelayCaller caller, RelayRequest request, TimeSpan now)
    {
        bool isUrgent = request.Forwarded.Count > 0;
        caller.LastHeard = now;
        if (request.Relays.Count > 0)
        {
            _detours.SetRelays(caller, request.Relays, now);
        }

        // A dismissed forwarder's last batches are accepted too, because it will not resend them if it is appointed again.
        foreach (BroadcastBatch batch in request.Forwarded)
        {
            _forwarded.Add(batch, now);
        }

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
                batch.Hostname = _detours.HasBrokenPath || batch.Epoch != caller.Status?.Epoch ? caller.Hostname : "";
                _log.Add(batch, now);
            }

            // Pass on a sender's shutdown right away. This relay may be the only one that knows, and may stop next.
            isUrgent |= batch.Epoch == BroadcastLimits.LastEpoch;
            caller.Status = batch;
            caller.NeedsResponse = true;
        }

        return isUrgent;
    }

    /// <summary>Gets the next response for a caller, or null if there is nothing to send.</summary>
    public RelayResponse? Read(RelayCaller caller, TimeSpan now)
    {
        bool hasForwarded = caller.IsDetoured && caller.ForwardedIndex < _forwarded.Next;
        if (caller.Index == _log.Next && !hasForwarded && !caller.NeedsResponse)
        {
            return null;
        }

        var response = new RelayResponse { IsForwarder = caller.IsForwarder, IsDetoured = caller.IsDetoured };
        bool hasDropped = caller.Index < _log.First;
        if (hasDropped)
        {
            _dropped.Describe(caller, response);
        }

        if (hasForwarded)
        {
            caller.ForwardedIndex = _forwarded.Read(caller.ForwardedIndex, now, response.Forwarded, exceptSender: caller.Sender);
        }

        caller.Index = _log.Read(caller.Index, now, response.Batches, exceptSender: caller.Sender);
        response.Position = new RelayPosition { Relay = _id, Index = caller.Index };
        bool isNeeded = caller.NeedsResponse || hasDropped || response.Batches.Count > 0 || response.Forwarded.Count > 0;
        caller.NeedsResponse = false;
        return isNeeded ? response : null;
    }

    public void Close(RelayCaller caller, TimeSpan now)
    {
        _callers.Remove(caller);
        _detours.OnCallerClosed();
        if (caller.Status is { } status && status.Epoch != BroadcastLimits.LastEpoch)
        {
            _log.Add(status.WithKind(Kind.Lost), now);
        }
    }

    /// <returns>The callers that have been silent for too long.</returns>
    public List<RelayCaller> Tick(TimeSpan now)
    {
        _log.Trim(now);
        _forwarded.Trim(now);
        _detours.Tick(now);
        return _callers.FindAll(caller => now - caller.LastHeard >= BroadcastLimits.MaxSilence);
    }
}

/// <summary>A host's open call to the relay.</summary>
internal sealed class RelayCaller(string sender, string hostname)
{
    public string Sender => sender;

    public string Hostname => hostname;

    /// <summary>Gets or sets the index of the next batch to send to this caller.</summary>
    public long Index { get; set; }

    public TimeSpan LastHeard { get; set; }

    public BroadcastBatch? Status { get; set; }

    public bool NeedsResponse { get; set; }

    /// <summary>Gets or sets the IDs of the relays that this caller reads from. Empty until it reports them.</summary>
    public List<string> Relays { get; set; } = [];

    /// <summary>Gets or sets the time when to start a detour for each relay that only other callers can reach.</summary>
    public Dictionary<string, TimeSpan> DetourDue { get; set; } = [];

    public bool IsDetoured { get; set; }

    public bool IsForwarder { get; set; }

    /// <summary>Gets or sets the index of the next forwarded batch to send to this caller.</summary>
    public long ForwardedIndex { get; set; }
}

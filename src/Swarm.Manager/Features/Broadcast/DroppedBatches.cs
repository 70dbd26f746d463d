// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Manager;

/// <summary>
/// Summarizes, per sender, what a relay's log has dropped, so that a reconnecting host can tell whether a detour already delivered all of
/// it. Performs no I/O and is not thread-safe.
/// </summary>
internal sealed class DroppedBatches
{
    private const int MaxSenders = 1000;

    private readonly OrderedDictionary<string, Summary> _senders = new(StringComparer.Ordinal);
    private long _firstIndex;

    public void Add(long index, BroadcastBatch batch)
    {
        if (!_senders.TryGetValue(batch.Sender, out Summary summary) && _senders.Count == MaxSenders)
        {
            _senders.Clear();
            _firstIndex = index;
        }

        if (batch.Kind != Kind.Messages && batch.Epoch >= summary.Epoch)
        {
            summary = summary with { Epoch = batch.Epoch, IsLost = batch.Kind == Kind.Lost };
        }

        long published = Math.Max(summary.Published, batch.First + batch.Messages.Count);
        _senders[batch.Sender] = summary with { LastIndex = index, Published = published };
    }

    /// <summary>Describes the dropped batches that a caller has not read.</summary>
    public void Describe(RelayCaller caller, RelayResponse response)
    {
        response.HasDropped = caller.Index < _firstIndex;
        foreach ((string sender, Summary summary) in _senders)
        {
            if (summary.LastIndex >= caller.Index && sender != caller.Sender)
            {
                response.Dropped.Add(
                    new BroadcastBatch
                    {
                        Sender = sender,
                        Kind = summary.IsLost ? Kind.Lost : Kind.Status,
                        First = summary.Published,
                        Epoch = summary.Epoch,
                    }
                );
            }
        }
    }

    private readonly record struct Summary(long LastIndex, long Published, long Epoch, bool IsLost);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core.Internal;
using Kind = Swarm.Api.Ext.BroadcastBatch.Types.Kind;

namespace Swarm.Hosting;

/// <summary>
/// Assigns sequence numbers to outgoing messages and buffers recent ones so that they can be resent through another relay. This type is
/// thread-safe.
/// </summary>
/// <param name="sender">Identifies the process.</param>
/// <param name="clock">Reads a monotonic clock.</param>
internal sealed class BroadcastOutbox(string sender, Func<TimeSpan> clock)
{
    private const int MaxBatchBytes = 64 * 1024;

    private const double PacedBytesPerSecond = 16 * 1024 * 1024;
    private static readonly TimeSpan MaxBurst = TimeSpan.FromMilliseconds(125);
    private static readonly TimeSpan MaxDebt = TimeSpan.FromSeconds(1);
    private readonly Lock _gate = new();
    private readonly BatchLog _log = new(BroadcastLimits.BufferBytes);
    private BroadcastBatch? _open;
    private int _openBytes;
    private long _count;
    private TimeSpan _lastPublished;
    private TimeSpan _beforeOpen;
    private TimeSpan _pacedUntil;

    public string Sender => sender;

    public void Add(BroadcastMessage message)
    {
        lock (_gate)
        {
            if (_open is null)
            {
                _open = new BroadcastBatch { Sender = sender, First = _count };
                _openBytes = 0;
                _beforeOpen = _lastPublished;
            }

            _open.Messages.Add(message);
            _openBytes += BroadcastLimits.OverheadBytes + message.Data.Length;
            _count++;
            _lastPublished = clock();
            if (_openBytes >= MaxBatchBytes)
            {
                CloseBatch();
            }
        }
    }

    /// <summary>
    /// Gets how long a publisher should wait after sending a message, using the generic cell rate algorithm (ITU-T I.371).
    /// </summary>
    public TimeSpan GetPause(int bytes)
    {
        lock (_gate)
        {
            TimeSpan now = clock();
            long debt = Math.Clamp((_pacedUntil - now).Ticks, 0, MaxDebt.Ticks);
            _pacedUntil = now + TimeSpan.FromTicks(debt) + TimeSpan.FromSeconds(bytes / PacedBytesPerSecond);
            return _pacedUntil - now - MaxBurst;
        }
    }

    /// <summary>
    /// Reads the next batches. If all unread batches have been evicted, adds an empty one so that receivers can detect the gap.
    /// </summary>
    /// <returns>The index to read from next.</returns>
    public long Read(long index, ICollection<BroadcastBatch> batches)
    {
        lock (_gate)
        {
            CloseBatch();
            _log.Trim(clock());
            if (index < _log.First && _log.First == _log.Next)
            {
                batches.Add(Describe(Kind.Messages));
            }

            return _log.Read(index, clock(), batches);
        }
    }

    public bool HasMore(long index)
    {
        lock (_gate)
        {
            return index < _log.Next;
        }
    }

    public BroadcastBatch GetStatus(long epoch) => Describe(Kind.Status).WithEpoch(epoch);

    private BroadcastBatch Describe(Kind kind)
    {
        lock (_gate)
        {
            return new BroadcastBatch
            {
                Sender = sender,
                Kind = kind,
                First = _count,
                AgeMs = (long)(clock() - _lastPublished).TotalMilliseconds,
            };
        }
    }

    private void CloseBatch()
    {
        if (_open is not null)
        {
            _open.SpanMs = (long)(_lastPublished - _beforeOpen).TotalMilliseconds;
            _log.Add(_open, _lastPublished);
            _open = null;
        }
    }
}

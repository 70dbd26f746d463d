// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;

namespace Swarm.Raft;

/// <summary>Persists all pending writes as one batch, then sends the messages that depend on them.</summary>
internal sealed class WriteQueue(RaftNode node, RawNode core, IRaftStorage storage)
{
    private readonly Lock _gate = new();
    private List<Ready> _toWrite = [];
    private List<Ready> _writing = [];
    private bool _writePosted;
    private ulong _compactTo;
    private bool _restoring;
    private long? _waitingSince;
    private long? _writingSince;
    private TimeSpan _lastWriteTime;

    /// <summary>Gets the age of the oldest pending write, or zero if there is none. Thread-safe.</summary>
    internal TimeSpan OldestAge
    {
        get
        {
            lock (_gate)
            {
                return (_writingSince ?? _waitingSince) is { } since ? node.Time.GetElapsedTime(since) : TimeSpan.Zero;
            }
        }
    }

    /// <summary>Gets the duration of the last flushed write, including queuing time. Thread-safe.</summary>
    internal TimeSpan LastWriteTime
    {
        get
        {
            lock (_gate)
            {
                return _lastWriteTime;
            }
        }
    }

    internal void Post(in Ready ready)
    {
        lock (_gate)
        {
            _toWrite.Add(ready);
            _waitingSince ??= node.Time.GetTimestamp();
            if (_writePosted)
            {
                return;
            }

            _writePosted = true;
        }

        node.WorkQueues.Storage.Post(Write);
    }

    /// <summary>Schedules compaction up to the given index, after the next write.</summary>
    internal void PostCompaction(ulong keepFrom)
    {
        lock (_gate)
        {
            _compactTo = keepFrom;
        }

        Post(default);
    }

    private void Write()
    {
        ulong compactTo;
        lock (_gate)
        {
            _writePosted = false;
            int now = CountToNextSnapshot();
            if (now == 0 && _toWrite.Count > 0)
            {
                // These batches are waiting for the state machine, so don't count the time against the disk.
                _waitingSince = null;
                return;
            }

            (_toWrite, _writing) = (_writing, _toWrite);
            _toWrite.AddRange(CollectionsMarshal.AsSpan(_writing)[now..]);
            _writing.RemoveRange(now, _writing.Count - now);
            _writingSince = _waitingSince ?? node.Time.GetTimestamp();
            _waitingSince = null;
            compactTo = _compactTo;
            _compactTo = 0;
        }

        try
        {
            if (!node.Inbox.IsClosed)
            {
                WriteBatches(CollectionsMarshal.AsSpan(_writing));
                if (compactTo != 0)
                {
                    storage.Compact(compactTo);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or RaftStateException)
        {
            // The on-disk state is now unknown, so no dependent messages can be sent.
            node.Stop(e);
        }

        lock (_gate)
        {
            if (_writing.Exists(static ready => ready.MustSync))
            {
                _lastWriteTime = node.Time.GetElapsedTime(_writingSince!.Value);
            }

            _writingSince = null;
        }

        _writing.Clear();
    }

    // Installing a snapshot deletes the previous one, so hold it and later batches back until the previous one has been restored.
    private int CountToNextSnapshot()
    {
        for (int i = 0; i < _toWrite.Count; i++)
        {
            if (_toWrite[i].Snapshot is null)
            {
                continue;
            }

            if (_restoring)
            {
                return i;
            }

            _restoring = true;
        }

        return _toWrite.Count;
    }

    /// <summary>Resumes writing after the state machine has restored a snapshot.</summary>
    internal void OnRestored()
    {
        lock (_gate)
        {
            _restoring = false;
            if (_toWrite.Count == 0 || _writePosted)
            {
                return;
            }

            _writePosted = true;
        }

        node.WorkQueues.Storage.Post(Write);
    }

    /// <summary>Holds back the leader's snapshots until <see cref="OnRestored"/>, so that none deletes the one read at startup.</summary>
    internal void OnRestoring()
    {
        lock (_gate)
        {
            _restoring = true;
        }
    }

    private void WriteBatches(Span<Ready> batches)
    {
        int from = 0;
        for (int i = 0; i < batches.Length; i++)
        {
            if (batches[i].Snapshot is { } snapshot)
            {
                // Write the earlier batches before the snapshot replaces the log. This batch's entries and hard state come afterward.
                WriteRun(batches[from..i]);
                storage.InstallSnapshot(snapshot, batches[i].HardState);
                node.Applying.Post(new ApplyWork { Restore = snapshot });
                from = i;
            }
        }

        WriteRun(batches[from..]);
        foreach (ref readonly Ready written in batches)
        {
            if (written.MessagesAfterPersist.Length > 0)
            {
                node.Send(written.MessagesAfterPersist.Span);
            }
        }

        Ready[] done = batches.ToArray();
        if (done.Length > 0)
        {
            node.Inbox.Call(
                () =>
                {
                    foreach (ref readonly Ready ready in done.AsSpan())
                    {
                        core.Persisted(ready);
                    }
                },
                mayInline: true
            );
        }
    }

    private void WriteRun(ReadOnlySpan<Ready> batches)
    {
        foreach (ref readonly Ready ready in batches)
        {
            if (ready.Entries.Length > 0 || ready.HardState is not null)
            {
                long started = node.Time.GetTimestamp();
                storage.Write(batches);
                node.RecordTime(RaftMeter.WriteDuration, started);
                return;
            }
        }
    }
}

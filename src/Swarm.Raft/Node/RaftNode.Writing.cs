// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>
/// The write queue: writes everything that is waiting as one batch. Messages that depend on this data are sent when it is durable.
/// </summary>
public sealed partial class RaftNode
{
    private List<Ready> _toWrite = [];
    private List<Ready> _writing = [];
    private bool _writePosted;
    private ulong _compactTo;
    private bool _restoring;
    private ulong _electedTerm;

    private void PostWrite(in Ready ready)
    {
        lock (_gate)
        {
            _toWrite.Add(ready);
            if (_writePosted)
            {
                return;
            }

            _writePosted = true;
        }

        _workQueues.Writing.Post(Write);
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
                return;
            }

            (_toWrite, _writing) = (_writing, _toWrite);
            _toWrite.AddRange(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_writing)[now..]);
            _writing.RemoveRange(now, _writing.Count - now);
            (compactTo, _compactTo) = (_compactTo, 0);
        }

        try
        {
            if (!IsStopped)
            {
                WriteBatches(System.Runtime.InteropServices.CollectionsMarshal.AsSpan(_writing));
                if (compactTo != 0)
                {
                    _storage.Compact(compactTo);
                }
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException or RaftStateException)
        {
            // The content of the disk is unknown now, so no message can depend on it.
            Stop(e);
        }

        _writing.Clear();
    }

    // A new snapshot deletes the previous one. So the program must first read the previous snapshot. The batches after it wait until then.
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

    // The program has read a snapshot from the leader.
    private void OnRestored()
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

        _workQueues.Writing.Post(Write);
    }

    private void WriteBatches(Span<Ready> batches)
    {
        int from = 0;
        for (int i = 0; i < batches.Length; i++)
        {
            if (batches[i].Snapshot is { } snapshot)
            {
                // First write everything before the snapshot. Then the snapshot replaces the log. The entries and the hard state of its own
                // batch follow.
                WriteRun(batches[from..i]);
                _storage.InstallSnapshot(snapshot, batches[i].HardState);
                PostApply(new ApplyWork { Restore = snapshot });
                from = i;
            }
        }

        WriteRun(batches[from..]);
        foreach (ref readonly Ready written in batches)
        {
            if (written.MessagesAfterPersist.Length > 0)
            {
                Send(written.MessagesAfterPersist.Span);
            }
        }

        Ready[] done = batches.ToArray();
        if (done.Length > 0)
        {
            Call(() =>
            {
                foreach (ref readonly Ready ready in done.AsSpan())
                {
                    _node.Persisted(ready);
                }
            });
        }
    }

    private void WriteRun(Span<Ready> batches)
    {
        foreach (ref readonly Ready ready in batches)
        {
            if (ready.Entries.Length > 0 || ready.HardState is not null)
            {
                long started = _time.GetTimestamp();
                _storage.Write(batches);
                RecordTime(RaftMeter.WriteDuration, started);
                return;
            }
        }
    }
}

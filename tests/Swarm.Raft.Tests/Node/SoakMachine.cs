// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Tests.Node;

/// <summary>A fixed-size state machine in which each entry replaces the oldest one. A snapshot contains the full state.</summary>
internal sealed class SoakMachine(int places) : IRaftStateMachine
{
    private readonly ReadOnlyMemory<byte>[] _state = new ReadOnlyMemory<byte>[places];
    private int _snapshots;
    private long _applied;
    private long _appliedMeanwhile;

    /// <summary>The number of snapshots written.</summary>
    public int Snapshots => Volatile.Read(ref _snapshots);

    /// <summary>The number of entries that were applied while a snapshot was being written.</summary>
    public long AppliedMeanwhile => Interlocked.Read(ref _appliedMeanwhile);

    public object? Apply(in LogEntry entry)
    {
        if (entry.Type == EntryType.Normal && !entry.Data.IsEmpty)
        {
            _state[entry.Index % (ulong)places] = entry.Data;
            Interlocked.Increment(ref _applied);
        }

        return null;
    }

    public void MembersChanged(in LogEntry entry, ConfState members)
    {
        // The group has only one member.
    }

    public void Snapshot(Action<IRaftSnapshotSource> captured) => captured(new Source(this, [.. _state]));

    public void Restore(SnapshotMetadata snapshot, Stream content) => throw new NotSupportedException("this member never starts again");

    private sealed class Source(SoakMachine machine, ReadOnlyMemory<byte>[] state) : IRaftSnapshotSource
    {
        public void WriteTo(Stream content, CancellationToken cancellationToken)
        {
            long before = Interlocked.Read(ref machine._applied);
            foreach (ReadOnlyMemory<byte> entry in state)
            {
                cancellationToken.ThrowIfCancellationRequested();
                content.Write(entry.Span);
            }

            Interlocked.Add(ref machine._appliedMeanwhile, Interlocked.Read(ref machine._applied) - before);
            Interlocked.Increment(ref machine._snapshots);
        }

        public void Dispose()
        {
            // Nothing to release.
        }
    }
}

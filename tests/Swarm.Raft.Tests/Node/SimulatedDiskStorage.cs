// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Node;

/// <summary>A log on a simulated disk. A crash can lose some or all of the data that isn't durable yet.</summary>
internal sealed class SimulatedDiskStorage : IMemberStorage
{
    private readonly SimulatedDisk _files;
    private readonly ulong _id;
    private RaftDisk? _disk;

    public SimulatedDiskStorage(ulong id, int seed, RaftInitialState begin)
    {
        _id = id;
        _files = new SimulatedDisk(id + (1000 * (ulong)seed));
        using RaftDisk disk = Open(out RaftRecovery _);
        if (begin.Entries.Length > 0)
        {
            disk.Write(begin.Entries.Span, begin.HardState);
        }
    }

    public IRaftStorage Open(out RaftInitialState state)
    {
        _disk = Open(out RaftRecovery recovered);
        state = recovered.State;
        return new RaftDiskStorage(_disk);
    }

    public void Crash()
    {
        _disk = null;
        _files.CutPower();
    }

    private RaftDisk Open(out RaftRecovery recovered) =>
        RaftDisk.Open(
            new RaftDiskOptions
            {
                Directory = "/raft",
                SegmentBytes = RaftDiskOptions.MinSegmentBytes,
                FileSystem = _files,
            },
            new LogIdentity("simulated", _id),
            out recovered
        );
}

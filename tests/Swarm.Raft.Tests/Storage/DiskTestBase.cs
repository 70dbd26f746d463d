// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft.Storage;

namespace Swarm.Raft.Tests.Storage;

/// <summary>Provides a simulated disk with one member's directory, and test helpers.</summary>
public abstract class DiskTestBase
{
    // Path.Combine adds no backslash after a trailing slash, so paths in error messages are the same on Windows.
    internal const string Home = "/raft/";
    internal const int NoSpace = 28;
    internal const int InputOutput = 5;

    internal static readonly LogIdentity Me = new("c1", 7);

    internal SimulatedDisk Disk { get; set; } = new(1);

    internal RaftDiskOptions Options { get; } = new() { Directory = Home, SegmentBytes = RaftDiskOptions.MinSegmentBytes };

    internal RaftDisk Open(ILogCipher? cipher = null) => RaftDisk.Open(Options.With(Disk, cipher), Me, out _);

    internal RaftDisk Open(out RaftRecovery recovered, ILogCipher? cipher = null) =>
        RaftDisk.Open(Options.With(Disk, cipher), Me, out recovered);

    /// <summary>Returns the state that a member would recover on restart.</summary>
    internal RaftRecovery Recover(ILogCipher? cipher = null)
    {
        using RaftDisk disk = RaftDisk.Open(Options.With(Disk, cipher), Me, out RaftRecovery recovered);
        return recovered;
    }

    internal static LogEntry Entry(ulong term, ulong index, int bytes = 10) => new(term, index, Data(term, index, bytes));

    internal static LogEntry[] Entries(ulong term, ulong first, int count, int bytes = 10) =>
        [.. Enumerable.Range(0, count).Select(i => Entry(term, first + (ulong)i, bytes))];

    internal static byte[] Data(ulong term, ulong index, int bytes)
    {
        byte[] data = new byte[bytes];
        for (int i = 0; i < bytes; i++)
        {
            data[i] = (byte)((term * 31) + (index * 7) + (ulong)i);
        }

        return data;
    }

    internal static string Text(ReadOnlyMemory<LogEntry> entries) =>
        string.Join(' ', entries.ToArray().Select(e => $"{e.Term}/{e.Index}:{e.Data.Length}:{Start(e.Data.Span)}"));

    private static string Start(ReadOnlySpan<byte> data) => Convert.ToHexString(data[..Math.Min(4, data.Length)]);

    internal static SnapshotMetadata Metadata(ulong index, ulong term) => new(index, term, new ConfState([1, 2, 7], [9]));

    internal static SnapshotMetadata WriteSnapshot(RaftDisk disk, ulong index, ulong term, int bytes = 100)
    {
        SnapshotMetadata metadata = Metadata(index, term);
        using SnapshotWriteStream writer = disk.BeginSnapshot(metadata);
        writer.Write(Data(term, index, bytes));
        writer.Complete();
        return metadata;
    }

    internal static byte[] ReadAll(Stream stream)
    {
        using (stream)
        {
            var copy = new MemoryStream();
            stream.CopyTo(copy);
            return copy.ToArray();
        }
    }

    internal string[] Files(string suffix) => [.. Disk.List(Home).Where(n => n.EndsWith(suffix, StringComparison.Ordinal))];

    internal string PathOf(string name) => Path.Combine(Home, name);
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>An immutable entry in the replicated log. Do not modify its data after proposing it.</summary>
public readonly struct LogEntry
{
    /// <summary>Creates an entry.</summary>
    /// <param name="term">The term in which the entry was created. Terms start at 1.</param>
    /// <param name="index">The one-based position in the log.</param>
    /// <param name="data">The payload, which is not copied.</param>
    /// <param name="type">The entry type.</param>
    public LogEntry(ulong term, ulong index, ReadOnlyMemory<byte> data, EntryType type = EntryType.Normal)
    {
        Data = data;
        Term = term;
        Index = index;
        Type = type;
    }

    /// <summary>Gets the payload, which may be empty. It counts toward <see cref="RaftOptions.MaxUncommittedBytes"/>.</summary>
    public ReadOnlyMemory<byte> Data { get; }

    /// <summary>Gets the term of the leader that created the entry.</summary>
    public ulong Term { get; }

    /// <summary>Gets the one-based position in the log.</summary>
    public ulong Index { get; }

    /// <summary>Gets the entry type.</summary>
    public EntryType Type { get; }

    /// <summary>Gets an upper bound on the entry's encoded size in bytes, including its header. Used to enforce size limits.</summary>
    internal long Size => Data.Length + Overhead;

    // Field tags, two varints of up to ten bytes, the type and the length.
    internal const int Overhead = 32;

    internal static long SizeOf(ReadOnlySpan<LogEntry> entries)
    {
        long bytes = 0;
        foreach (ref readonly LogEntry entry in entries)
        {
            bytes += entry.Size;
        }

        return bytes;
    }

    /// <inheritdoc/>
    public override string ToString() => $"{Term}/{Index} {Type} {Data.Length} B";
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft;

/// <summary>An entry of the replicated log. Immutable. Do not change its data after the entry was proposed.</summary>
public readonly struct LogEntry
{
    /// <summary>Creates an entry.</summary>
    /// <param name="term">The term of the leader that created the entry; at least 1 in a log.</param>
    /// <param name="index">The position in the log. The first position is 1.</param>
    /// <param name="data">The content. It is not copied.</param>
    /// <param name="type">The content type.</param>
    public LogEntry(ulong term, ulong index, ReadOnlyMemory<byte> data, EntryType type = EntryType.Normal)
    {
        Data = data;
        Term = term;
        Index = index;
        Type = type;
    }

    /// <summary>Gets the content: up to <see cref="RaftOptions.MaxUncommittedBytes"/> bytes. It can be empty.</summary>
    public ReadOnlyMemory<byte> Data { get; }

    /// <summary>Gets the term of the leader that created the entry.</summary>
    public ulong Term { get; }

    /// <summary>Gets the position in the log. The first position is 1.</summary>
    public ulong Index { get; }

    /// <summary>Gets the content type.</summary>
    public EntryType Type { get; }

    /// <summary>
    /// Gets the maximum number of bytes that the entry uses in a message: its data and the fields before it. Size limits use this value.
    /// </summary>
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

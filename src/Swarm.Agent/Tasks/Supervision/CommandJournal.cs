// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using Google.Protobuf;

namespace Swarm.Agent.Tasks;

/// <summary>
/// An append-only log of one task's command records, in which the last record for a key wins. Compaction writes a snapshot to a new blob
/// before deleting the old ones, so it can be interrupted at any point. Runs only in the agent's mailbox.
/// </summary>
internal sealed class CommandJournal(TaskBlobs blobs, Func<IEnumerable<ProgramRecord>> getSnapshot)
{
    private const string Prefix = "commands-";
    private const int ChecksumBytes = 8;
    private const int HeaderBytes = sizeof(int) + ChecksumBytes;
    private const int MinGrowth = 256 * 1024;

    private readonly List<string> _names = [];
    private Task<bool> _lastWrite = Task.FromResult(true);
    private long _length;

    // Zero after a restart or a failure, because the blob may end with a torn record.
    private long _maxLength;

    /// <summary>Returns the records, oldest first, or null if the journal is unreadable.</summary>
    public async Task<List<ProgramRecord>?> LoadAsync()
    {
        _names.AddRange(blobs.Recovered.Keys.Where(static name => GetGeneration(name) > 0).OrderBy(GetGeneration));
        var records = new List<ProgramRecord>();
        foreach (string name in _names)
        {
            if (await blobs.ReadAsync(name, 0, (int)blobs.Recovered[name]) is not { } data)
            {
                return null;
            }

            Decode(data, records);
        }

        return [.. Enumerable.Reverse(records).DistinctBy(static record => record.Key).Reverse()];
    }

    /// <summary>Persists a record that is part of the snapshot. Returns false if the disk failed.</summary>
    public Task<bool> SaveAsync(ProgramRecord record, bool flush = false)
    {
        _lastWrite = WriteAsync(_lastWrite, record, flush);
        return _lastWrite;
    }

    /// <summary>Durably replaces all records with the snapshot. Returns false if the disk failed.</summary>
    public Task<bool> ReplaceAsync()
    {
        _lastWrite = WriteAsync(_lastWrite, record: null, flush: true);
        return _lastWrite;
    }

    private static long GetGeneration(string name) =>
        name.StartsWith(Prefix, StringComparison.Ordinal)
        && long.TryParse(name.AsSpan(Prefix.Length), CultureInfo.InvariantCulture, out long number)
            ? number
            : 0;

    private static byte[] Encode(IEnumerable<ProgramRecord> records)
    {
        using var buffer = new MemoryStream();
        Span<byte> length = stackalloc byte[sizeof(int)];
        foreach (ProgramRecord record in records)
        {
            ByteString content = record.Encode();
            BinaryPrimitives.WriteInt32LittleEndian(length, content.Length);
            buffer.Write(length);
            buffer.Write(SHA256.HashData(content.Span), 0, ChecksumBytes);
            buffer.Write(content.Span);
        }

        return buffer.ToArray();
    }

    private static void Decode(ReadOnlySpan<byte> data, List<ProgramRecord> records)
    {
        while (data.Length >= HeaderBytes && BinaryPrimitives.ReadUInt32LittleEndian(data) <= data.Length - HeaderBytes)
        {
            ReadOnlySpan<byte> content = data.Slice(HeaderBytes, BinaryPrimitives.ReadInt32LittleEndian(data));
            if (!SHA256.HashData(content).AsSpan().StartsWith(data.Slice(sizeof(int), ChecksumBytes)))
            {
                return;
            }

            records.Add(ProgramRecord.Decode(ByteString.CopyFrom(content)));
            data = data[(HeaderBytes + content.Length)..];
        }
    }

    private async Task<bool> WriteAsync(Task previous, ProgramRecord? record, bool flush)
    {
        await previous;
        byte[] data = Encode(record is null ? [] : [record]);
        if (record is not null && _length < _maxLength && await blobs.WriteAsync(_names[^1], _length, data, flush))
        {
            _length += data.Length;
            return true;
        }

        _maxLength = 0;
        data = Encode(getSnapshot());
        string name = Prefix + (GetGeneration(_names.LastOrDefault("")) + 1).ToString(CultureInfo.InvariantCulture);
        if (!await blobs.WriteAsync(name, 0, data, flush: true))
        {
            return false;
        }

        foreach (string old in _names)
        {
            await blobs.DeleteAsync(old);
        }

        _names.Clear();
        _names.Add(name);
        _length = data.Length;
        _maxLength = (2 * _length) + MinGrowth;
        return true;
    }
}

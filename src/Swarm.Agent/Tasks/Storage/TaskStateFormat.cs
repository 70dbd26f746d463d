// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Agent.Tasks;

/// <summary>
/// The <see cref="FileTaskStateStore"/> file format: a header, a record with a snapshot of all tasks, and then one record per batch of
/// writes.
/// </summary>
/// <remarks>
/// A record consists of the payload length (4 bytes, little-endian), its bitwise complement, the first 8 bytes of the payload's SHA-256
/// hash, and the payload. Each write in the payload is a sequence of untagged Protobuf values: task ID, flags, task, status and agent data.
/// </remarks>
internal static class TaskStateFormat
{
    private const int RecordHeaderLength = 16;

    [Flags]
    private enum Parts
    {
        None = 0,
        Task = 1,
        Status = 2,
        Assigned = 4,
        Data = 8,
    }

    /// <summary>Gets the file header, whose last byte is the format version.</summary>
    public static ReadOnlySpan<byte> Header => "SWTASKS\u0002"u8;

    /// <summary>Encodes a batch of writes as one record.</summary>
    public static byte[] Encode(IEnumerable<TaskStateWrite> writes)
    {
        using var bytes = new MemoryStream();
        bytes.Write(stackalloc byte[RecordHeaderLength]);
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            foreach ((string id, StoredTask? value) in writes)
            {
                output.WriteString(id);
                output.WriteEnum((int)(GetParts(value) | (value is { Data.IsEmpty: false } ? Parts.Data : Parts.None)));
                if (value is not null)
                {
                    output.WriteMessage(value.Task);
                }

                if (value?.Status is { } status)
                {
                    output.WriteMessage(status);
                }

                if (value is { Data.IsEmpty: false })
                {
                    output.WriteBytes(value.Data);
                }
            }
        }

        byte[] record = bytes.ToArray();
        int length = record.Length - RecordHeaderLength;
        BinaryPrimitives.WriteInt32LittleEndian(record, length);
        BinaryPrimitives.WriteInt32LittleEndian(record.AsSpan(4), ~length);
        SHA256.HashData(record.AsSpan(RecordHeaderLength)).AsSpan(0, 8).CopyTo(record.AsSpan(8));
        return record;
    }

    /// <summary>
    /// Reads a file's complete records. A partial trailing record left by a crash is safe to ignore because it was never acknowledged.
    /// </summary>
    /// <returns>The writes in order, and the end offsets of the first and last complete records.</returns>
    /// <exception cref="InvalidDataException">The file is corrupt.</exception>
    /// <exception cref="InvalidProtocolBufferException">A record has a valid checksum but cannot be parsed.</exception>
    public static (List<TaskStateWrite> Writes, int FirstEnd, int End) Decode(byte[] file)
    {
        int firstEnd = file.AsSpan().StartsWith(Header) ? FindEnd(file, Header.Length) : -1;
        if (firstEnd < 0)
        {
            throw new InvalidDataException("The file header is not valid.");
        }

        var writes = new List<TaskStateWrite>();
        int start = Header.Length;
        for (int end = firstEnd; end >= 0; end = FindEnd(file, start))
        {
            using var input = new CodedInputStream(file, start + RecordHeaderLength, end - start - RecordHeaderLength);
            while (!input.IsAtEnd)
            {
                writes.Add(ReadWrite(input));
            }

            start = end;
        }

        // A valid record after an invalid one indicates corruption. Using only the earlier records would make the agent redo completed
        // steps.
        return Enumerable.Range(start, file.Length - start).Any(later => FindEnd(file, later) >= 0)
            ? throw new InvalidDataException($"The record at byte {start} is not valid.")
            : (writes, firstEnd, start);
    }

    private static Parts GetParts(StoredTask? value) =>
        value is null
            ? Parts.None
            : Parts.Task | (value.Status is null ? Parts.None : Parts.Status) | (value.IsAssigned ? Parts.Assigned : Parts.None);

    private static TaskStateWrite ReadWrite(CodedInputStream input)
    {
        string id = input.ReadString();
        var parts = (Parts)input.ReadEnum();
        if (parts == Parts.None)
        {
            return new TaskStateWrite(id, null);
        }

        ClusterTask task = ClusterTask.Parser.ParseFrom(input.ReadBytes());
        ClusterTaskStatus? status = parts.HasFlag(Parts.Status) ? ClusterTaskStatus.Parser.ParseFrom(input.ReadBytes()) : null;
        ByteString data = parts.HasFlag(Parts.Data) ? input.ReadBytes() : ByteString.Empty;
        return new TaskStateWrite(id, new StoredTask(task, status, parts.HasFlag(Parts.Assigned)) { Data = data });
    }

    // Returns -1 if no complete record starts at this position.
    private static int FindEnd(byte[] file, int start)
    {
        ReadOnlySpan<byte> rest = file.AsSpan(start);
        int length = rest.Length >= RecordHeaderLength ? BinaryPrimitives.ReadInt32LittleEndian(rest) : -1;
        bool isComplete =
            length >= 0
            && length <= rest.Length - RecordHeaderLength
            && BinaryPrimitives.ReadInt32LittleEndian(rest[4..]) == ~length
            && SHA256.HashData(rest.Slice(RecordHeaderLength, length)).AsSpan().StartsWith(rest[8..RecordHeaderLength]);
        return isComplete ? start + RecordHeaderLength + length : -1;
    }
}

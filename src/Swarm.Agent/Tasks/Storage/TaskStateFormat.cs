// SPDX-License-Identifier: Apache-2.0
using System.Buffers.Binary;
using System.Security.Cryptography;
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Agent.Tasks;

/// <summary>
/// The format of <see cref="FileTaskStateStore"/>: a header, then records. The first record contains all tasks at one moment. Each other
/// record contains one batch of writes.
/// </summary>
/// <remarks>
/// A record has the length of its content (4 bytes, little-endian), the complement of this length, 8 bytes of the SHA-256 of the content,
/// and the content. For each write, the content has these values of Protobuf, without tags: the task id, the flags, the task, the status
/// and the agent's data.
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

    /// <summary>Gets the first bytes of a file. The last byte is the version of the format.</summary>
    public static ReadOnlySpan<byte> Header => "SWTASKS\u0002"u8;

    /// <summary>Creates a record.</summary>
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

    /// <summary>Reads all complete records of a file. A crash can leave an incomplete record at the end. Nobody has relied on it.</summary>
    /// <returns>The writes in their order, the end of the first record, and the end of the last complete record.</returns>
    /// <exception cref="InvalidDataException">The file is damaged.</exception>
    /// <exception cref="InvalidProtocolBufferException">A record has a correct checksum, but another content.</exception>
    public static (List<TaskStateWrite> Writes, int FirstEnd, int End) Decode(byte[] file)
    {
        int firstEnd = file.AsSpan().StartsWith(Header) ? FindEnd(file, Header.Length) : -1;
        if (firstEnd < 0)
        {
            throw new InvalidDataException("The start of the file is not valid.");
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

        // With only the records before the damage, the agent would repeat steps that it has already done.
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

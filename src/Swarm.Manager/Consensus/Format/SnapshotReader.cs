// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Reads cluster state from a <c>docker.swarmkit.v1.Snapshot</c> message. Streaming one object at a time avoids protobuf's 2 GiB message
/// limit and needs only enough memory for the largest object. Not thread-safe.
/// </summary>
/// <param name="content">The snapshot stream, which the caller must dispose.</param>
public sealed class SnapshotReader(Stream content)
{
    private readonly ProtobufFieldReader _fields = new(content);

    /// <summary>The members of the Raft group. Complete only after all objects have been read.</summary>
    public ClusterSnapshot Membership { get; } = new();

    /// <summary>Reads the objects. Can be called only once.</summary>
    /// <returns>The objects in snapshot order, read lazily.</returns>
    /// <exception cref="InvalidDataException">The content is incomplete, or it is not a snapshot.</exception>
    public IEnumerable<IStoreObject> ReadObjects() => ReadObjects(tasks: null);

    // The public overload passes no decoder. Its callers may modify the objects, so they must not share data.
    private IEnumerable<IStoreObject> ReadObjects(TaskDecoder? tasks)
    {
        while (_fields.TryNext(long.MaxValue, out ProtobufField field))
        {
            if (field.Number != Snapshot.StoreFieldNumber || !field.IsMessage)
            {
                ReadOther(field);
                continue;
            }

            long end = _fields.Position + field.Length;
            while (_fields.TryNext(end, out ProtobufField item))
            {
                if (item.IsMessage && SnapshotFields.Find(item.Number) is { } kind)
                {
                    yield return (IStoreObject)
                        _fields.Read(item, kind.Parser, item.Number == StoreSnapshot.TasksFieldNumber ? tasks : null);
                }
                else
                {
                    _fields.Skip(item);
                }
            }
        }
    }

    /// <summary>Reads only the Raft group's members. Call this instead of <see cref="ReadObjects()"/>.</summary>
    /// <returns>The members.</returns>
    /// <exception cref="InvalidDataException">The content is incomplete, or it is not a snapshot.</exception>
    public ClusterSnapshot ReadMembership()
    {
        while (_fields.TryNext(long.MaxValue, out ProtobufField field))
        {
            ReadOther(field);
        }

        return Membership;
    }

    /// <summary>Reads all objects into a store view.</summary>
    /// <param name="index">The index of the last log entry that the snapshot contains.</param>
    /// <exception cref="InvalidDataException">The content is incomplete, or it is not a snapshot.</exception>
    /// <exception cref="Swarm.Core.SwarmException">
    /// <see cref="Swarm.Core.SwarmErrorCode.InvalidArgument"/>: the snapshot violates a store invariant.
    /// </exception>
    public StoreView ReadState(ulong index) => StoreView.FromObjects(index, ReadObjects(new TaskDecoder()));

    private void ReadOther(ProtobufField field)
    {
        if (field.Number == Snapshot.MembershipFieldNumber && field.IsMessage)
        {
            Membership.MergeFrom((ClusterSnapshot)_fields.Read(field, ClusterSnapshot.Parser));
        }
        else
        {
            _fields.Skip(field);
        }
    }
}

/// <summary>A protobuf field header.</summary>
/// <param name="Number">The field number.</param>
/// <param name="IsMessage">True if the field is length-delimited; false if it is numeric.</param>
/// <param name="Length">The number of bytes that follow.</param>
internal readonly record struct ProtobufField(int Number, bool IsMessage, long Length);

/// <summary>Streams the fields of an arbitrarily large protobuf message, one at a time. Not thread-safe.</summary>
internal sealed class ProtobufFieldReader(Stream content)
{
    private byte[] _buffer = new byte[64 * 1024];
    private int _start;
    private int _end;
    private long _read;

    /// <summary>The position of the next byte.</summary>
    public long Position => _read - (_end - _start);

    /// <summary>Reads the next field header. Follow with <see cref="Read"/> or <see cref="Skip"/>, or read the nested fields.</summary>
    /// <param name="end">The message's end position, or <see cref="long.MaxValue"/> for the end of the stream.</param>
    /// <param name="field">The field header.</param>
    /// <returns>False at the end of the message.</returns>
    public bool TryNext(long end, out ProtobufField field)
    {
        field = default;
        if (Position == end || (end == long.MaxValue && _start == _end && !TryFill()))
        {
            return false;
        }

        ulong tag = ReadNumber();
        int number = tag <= uint.MaxValue ? (int)(tag >> 3) : 0;
        ulong length = 0;
        switch ((WireFormat.WireType)(tag & 7))
        {
            case WireFormat.WireType.Varint:
                _ = ReadNumber();
                break;
            case WireFormat.WireType.Fixed64:
                length = 8;
                break;
            case WireFormat.WireType.Fixed32:
                length = 4;
                break;
            case WireFormat.WireType.LengthDelimited:
                length = ReadNumber();
                break;
            default:
                number = 0;
                break;
        }

        if (number == 0)
        {
            throw CreateCorruptionError("it contains an invalid tag");
        }

        if (Position > end || length > (ulong)(end - Position))
        {
            throw CreateCorruptionError($"a field of {length} bytes is longer than its message");
        }

        field = new(number, (WireFormat.WireType)(tag & 7) == WireFormat.WireType.LengthDelimited, (long)length);
        return true;
    }

    /// <summary>Parses a field's value as a message, using the task decoder if one is supplied.</summary>
    public IMessage Read(ProtobufField field, MessageParser parser, TaskDecoder? tasks = null)
    {
        if (field.Length > Array.MaxLength)
        {
            throw CreateCorruptionError($"an object is too large ({field.Length} bytes)");
        }

        int length = (int)field.Length;
        while (_end - _start < length)
        {
            FillOrFail();
        }

        try
        {
            IMessage message = tasks?.Read(_buffer.AsSpan(_start, length)) ?? parser.ParseFrom(_buffer, _start, length);
            _start += length;
            return message;
        }
        catch (InvalidProtocolBufferException e)
        {
            throw CreateCorruptionError(e.Message, e);
        }
    }

    /// <summary>Skips the value of a field.</summary>
    public void Skip(ProtobufField field)
    {
        long left = field.Length;
        while (left > _end - _start)
        {
            left -= _end - _start;
            _start = _end;
            FillOrFail();
        }

        _start += (int)left;
    }

    private ulong ReadNumber()
    {
        ulong number = 0;
        for (int shift = 0; shift < 64; shift += 7)
        {
            if (_start == _end)
            {
                FillOrFail();
            }

            byte next = _buffer[_start++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return number;
            }
        }

        throw CreateCorruptionError("a number is too long");
    }

    private void FillOrFail()
    {
        if (!TryFill())
        {
            throw CreateCorruptionError("it is truncated");
        }
    }

    // The buffer grows only when it is full, so a corrupt length can't trigger a huge allocation.
    private bool TryFill()
    {
        if (_start == _end)
        {
            _start = 0;
            _end = 0;
        }
        else if (_end == _buffer.Length)
        {
            byte[] target = _start > 0 ? _buffer : new byte[Math.Min(2L * _buffer.Length, Array.MaxLength)];
            _buffer.AsSpan(_start, _end - _start).CopyTo(target);
            _buffer = target;
            _end = _end - _start;
            _start = 0;
        }

        int read = content.Read(_buffer, _end, _buffer.Length - _end);
        _end += read;
        _read += read;
        return read > 0;
    }

    private InvalidDataException CreateCorruptionError(string problem, Exception? inner = null) =>
        new($"the snapshot cannot be read at byte {Position}: {problem}", inner);
}

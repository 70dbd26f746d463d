// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Deserializes log entries, producing the same result as the protobuf parser.</summary>
/// <remarks>The returned tasks share identical parts, even across entries, and must not be modified. Not thread-safe.</remarks>
internal sealed class EntryReader
{
    private readonly TaskDecoder _tasks = new();
    private string _resourceKind = "";
    private string _payloadType = "";

    /// <summary>Reads an entry.</summary>
    /// <exception cref="InvalidProtocolBufferException">The entry is malformed.</exception>
    public InternalRaftRequest Read(ReadOnlySpan<byte> entry)
    {
        var request = new InternalRaftRequest();
        var fields = new ProtobufFields(entry);
        while (fields.MoveNext())
        {
            if (fields.IsNumber(InternalRaftRequest.IdFieldNumber))
            {
                request.Id = fields.Value;
            }
            else if (fields.IsMessage(InternalRaftRequest.ActionFieldNumber))
            {
                request.Action.Add(ReadAction(fields.Content));
            }
            else
            {
                return InternalRaftRequest.Parser.ParseFrom(entry);
            }
        }

        return fields.IsAtEnd ? request : InternalRaftRequest.Parser.ParseFrom(entry);
    }

    private StoreAction ReadAction(ReadOnlySpan<byte> action)
    {
        var fields = new ProtobufFields(action);
        if (fields.MoveNext() && fields.IsNumber(StoreAction.ActionFieldNumber))
        {
            var kind = (StoreActionKind)fields.Value;
            if (fields.MoveNext() && fields.IsMessage(StoreAction.TaskFieldNumber) && fields.IsAtEnd)
            {
                return new StoreAction { Action = kind, Task = _tasks.Read(fields.Content) };
            }
        }

        StoreAction parsed = StoreAction.Parser.ParseFrom(action);
        if (parsed.Resource is { } resource && resource.Payload is not null && resource.Annotations is not null)
        {
            InternStrings(resource);
        }

        return parsed;
    }

    // Deduplicate these strings, or every queued item would hold separate copies.
    private void InternStrings(Resource resource)
    {
        if (resource.Kind != _resourceKind || resource.Payload.TypeUrl != _payloadType)
        {
            _resourceKind = resource.Kind;
            _payloadType = resource.Payload.TypeUrl;
        }

        resource.Kind = _resourceKind;
        resource.Payload.TypeUrl = _payloadType;
        if (resource.Annotations.Name == resource.Id)
        {
            resource.Annotations.Name = resource.Id;
        }
    }
}

/// <summary>Enumerates the fields of an in-memory protobuf message without parsing their contents.</summary>
internal ref struct ProtobufFields(ReadOnlySpan<byte> message)
{
    private readonly ReadOnlySpan<byte> _message = message;
    private WireFormat.WireType _type;
    private int _content;

    /// <summary>The current field number.</summary>
    public int Number { get; private set; }

    /// <summary>Whether the current field is length-delimited rather than a varint.</summary>
    public readonly bool HasContent => _type == WireFormat.WireType.LengthDelimited;

    /// <summary>The offset of the current field.</summary>
    public int Start { get; private set; }

    /// <summary>The offset just past the current field.</summary>
    public int End { get; private set; }

    /// <summary>The value, if the current field is a varint.</summary>
    public ulong Value { get; private set; }

    /// <summary>The payload, if the current field is a message or string.</summary>
    public readonly ReadOnlySpan<byte> Content => _message[_content..End];

    /// <summary>Whether the whole message has been consumed. Remains false if enumeration stops at invalid data.</summary>
    public readonly bool IsAtEnd => End == _message.Length;

    public readonly bool IsNumber(int field) => Number == field && _type == WireFormat.WireType.Varint;

    public readonly bool IsMessage(int field) => Number == field && HasContent;

    /// <summary>Advances to the next field. Returns false at the end of the message or on an invalid field.</summary>
    public bool MoveNext()
    {
        int at = End;
        if (!TryReadNumber(ref at, out ulong tag) || tag > uint.MaxValue || !TryReadNumber(ref at, out ulong value))
        {
            return false;
        }

        _type = (WireFormat.WireType)(tag & 7);
        _content = at;
        if (_type == WireFormat.WireType.LengthDelimited && value <= (ulong)(_message.Length - at))
        {
            at += (int)value;
        }
        else if (_type != WireFormat.WireType.Varint)
        {
            return false; // Log entries use no other wire types.
        }

        Number = (int)(tag >> 3);
        Start = End;
        End = at;
        Value = value;
        return true;
    }

    private readonly bool TryReadNumber(ref int at, out ulong number)
    {
        number = 0;
        for (int shift = 0; shift < 64 && at < _message.Length; shift += 7)
        {
            byte next = _message[at++];
            number |= (ulong)(next & 0x7f) << shift;
            if (next < 0x80)
            {
                return true;
            }
        }

        return false;
    }
}

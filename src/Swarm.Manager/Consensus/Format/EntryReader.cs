// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Reads the content of a log entry. The result is equal to the result of the protobuf parser.</summary>
/// <remarks>Tasks share their equal parts, also with tasks of earlier entries. Do not modify them. Not thread-safe.</remarks>
internal sealed class EntryReader
{
    private readonly TaskDecoder _tasks = new();
    private string _resourceKind = "";
    private string _payloadType = "";

    /// <summary>Reads an entry.</summary>
    /// <exception cref="InvalidProtocolBufferException">The entry has an invalid format.</exception>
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
        if (parsed.Resource is { Payload: not null, Annotations: not null } resource)
        {
            ShareTexts(resource);
        }

        return parsed;
    }

    // Otherwise each request of a queue would have its own copies of these texts.
    private void ShareTexts(Resource resource)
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

/// <summary>Finds the fields of a protobuf message in memory, without reading their values.</summary>
internal ref struct ProtobufFields(ReadOnlySpan<byte> message)
{
    private readonly ReadOnlySpan<byte> _message = message;
    private WireFormat.WireType _type;
    private int _content;

    /// <summary>The number of the current field.</summary>
    public int Number { get; private set; }

    /// <summary>Whether the current field has a content. Otherwise it is a number.</summary>
    public readonly bool HasContent => _type == WireFormat.WireType.LengthDelimited;

    /// <summary>The position of the current field.</summary>
    public int Start { get; private set; }

    /// <summary>The position after the current field.</summary>
    public int End { get; private set; }

    /// <summary>The value, if the current field is a number.</summary>
    public ulong Value { get; private set; }

    /// <summary>The content, if the current field is a message or a text.</summary>
    public readonly ReadOnlySpan<byte> Content => _message[_content..End];

    /// <summary>Whether all fields were found. False if the rest of the message is invalid.</summary>
    public readonly bool IsAtEnd => End == _message.Length;

    public readonly bool IsNumber(int field) => Number == field && _type == WireFormat.WireType.Varint;

    public readonly bool IsMessage(int field) => Number == field && HasContent;

    /// <summary>Moves to the next field. Returns false at the end, and if the next field is invalid.</summary>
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
            return false; // No field of a log entry has another type.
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

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store.Internal;

namespace Swarm.Manager;

/// <summary>Serializes log entries and their objects, producing the same bytes as the protobuf library. Not thread-safe.</summary>
/// <remarks>The format repeats the spec in every task, so each spec is serialized once and its bytes are copied.</remarks>
internal sealed class EntryWriter
{
    private readonly SharedTaskFields _shared = new();
    private byte[] _ownFields = [];

    /// <summary>Serializes an entry created by the store. Every action must have a kind.</summary>
    public byte[] Write(InternalRaftRequest request)
    {
        int[] sizes = new int[request.Action.Count];
        var head = new InternalRaftRequest { Id = request.Id };
        int length = head.CalculateSize();
        int at = length;
        for (int i = 0; i < sizes.Length; i++)
        {
            StoreAction action = request.Action[i];
            sizes[i] = action.Task is { } task ? _shared.SizeOf(task) : action.CalculateSize();
            length += EntryActions.SizeOfField(action.Task is null ? sizes[i] : EntryActions.SizeOfAction(sizes[i]));
        }

        byte[] entry = GC.AllocateUninitializedArray<byte>(length);
        head.WriteTo(entry.AsSpan(0, at));
        for (int i = 0; i < sizes.Length; i++)
        {
            StoreAction action = request.Action[i];
            if (action.Task is { } task)
            {
                at += WriteHeader(entry.AsSpan(at), InternalRaftRequest.ActionFieldNumber, EntryActions.SizeOfAction(sizes[i]));
                entry[at++] = (byte)WireFormat.MakeTag(StoreAction.ActionFieldNumber, WireFormat.WireType.Varint);
                entry[at++] = (byte)action.Action;
                at += WriteHeader(entry.AsSpan(at), StoreAction.TaskFieldNumber, sizes[i]);
                Write(task, entry.AsSpan(at, sizes[i]));
            }
            else
            {
                at += WriteHeader(entry.AsSpan(at), InternalRaftRequest.ActionFieldNumber, sizes[i]);
                action.WriteTo(entry.AsSpan(at, sizes[i]));
            }

            at += sizes[i];
        }

        return entry;
    }

    /// <summary>Gets the size of a message, in bytes.</summary>
    public int SizeOf(IMessage message) => _shared.SizeOf(message);

    /// <summary>Serializes a message into a span of exactly its size.</summary>
    public void Write(IMessage message, Span<byte> target)
    {
        if (message is not ClusterTask task || _shared.Split(task) is not ({ } own, { } spec, { } labels))
        {
            message.WriteTo(target);
            return;
        }

        int length = target.Length - EntryActions.SizeOfField(spec.Length) - EntryActions.SizeOfField(labels.Length);
        _ownFields = _ownFields.Length < length ? new byte[2 * length] : _ownFields;
        own.WriteTo(_ownFields.AsSpan(0, length));
        ReadOnlySpan<byte> rest = _ownFields.AsSpan(0, length);
        Insert(ClusterTask.SpecFieldNumber, spec, ref rest, ref target);
        Insert(ClusterTask.ServiceAnnotationsFieldNumber, labels, ref rest, ref target);
        rest.CopyTo(target);
    }

    /// <summary>Writes a field's tag and length. The field number must be below 16 so that the tag fits in one byte.</summary>
    /// <returns>The number of bytes written.</returns>
    public static int WriteHeader(Span<byte> target, int field, long length)
    {
        target[0] = (byte)WireFormat.MakeTag(field, WireFormat.WireType.LengthDelimited);
        int at = 1;
        for (; length > 0x7f; length >>= 7)
        {
            target[at++] = (byte)(length | 0x80);
        }

        target[at++] = (byte)length;
        return at;
    }

    // Copies the lower-numbered fields, then writes this one. TaskDecoder's fast path requires ascending field numbers.
    private static void Insert(int number, ReadOnlySpan<byte> content, ref ReadOnlySpan<byte> rest, ref Span<byte> target)
    {
        int at = 0;
        for (var field = new ProtobufFields(rest); field.MoveNext() && field.Number < number; )
        {
            at = field.End;
        }

        rest[..at].CopyTo(target);
        rest = rest[at..];
        at += WriteHeader(target[at..], number, content.Length);
        content.CopyTo(target[at..]);
        target = target[(at + content.Length)..];
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager;

/// <summary>Deserializes tasks from a log or snapshot, producing the same result as the protobuf parser. Not thread-safe.</summary>
/// <remarks>
/// Most of a task's data, such as its spec, labels, networks and some timestamps, is identical across many tasks. These parts are parsed
/// once and shared, so the tasks must not be modified. Messages with uncommon or out-of-order fields fall back to the protobuf parser.
/// </remarks>
internal sealed class TaskDecoder
{
    private const int Slots = 4096;
    private const int MaxCachedBytes = 2 * 1024 * 1024;

    // Decoded tasks share this instance's empty collections.
    private readonly ClusterTask _empty = new();

    // A direct-mapped cache, indexed by a hash of the bytes. A collision evicts the previous entry.
    private (byte[]? Bytes, object? Value)[]? _cache;
    private int _cachedBytes;

    /// <summary>Reads a task.</summary>
    /// <exception cref="InvalidProtocolBufferException">The task is malformed.</exception>
    public ClusterTask Read(ReadOnlySpan<byte> bytes)
    {
        ClusterTask task = _empty.ShallowCopy();
        var field = new ProtobufFields(bytes);
        for (int last = 0; field.MoveNext(); last = field.Number)
        {
            // Fall back to the parser if a field appears twice, because the values must be merged.
            switch (field.Number > last || field.Number == ClusterTask.NetworksFieldNumber ? field.Number : 0, field.HasContent)
            {
                case (ClusterTask.IdFieldNumber, true) when Ascii.IsValid(field.Content):
                    task.Id = Encoding.ASCII.GetString(field.Content);
                    break;
                case (ClusterTask.MetaFieldNumber, true):
                    task.Meta = ReadMeta(field.Content);
                    break;
                case (ClusterTask.SpecFieldNumber, true):
                    task.Spec = Intern(field, TaskSpec.Parser);
                    break;
                case (ClusterTask.ServiceIdFieldNumber, true) when Ascii.IsValid(field.Content):
                    task.ServiceId = InternString(field);
                    break;
                case (ClusterTask.SlotFieldNumber, false):
                    task.Slot = field.Value;
                    break;
                case (ClusterTask.NodeIdFieldNumber, true) when Ascii.IsValid(field.Content):
                    task.NodeId = Encoding.ASCII.GetString(field.Content); // Node IDs could flood the cache; the store interns them.
                    break;
                case (ClusterTask.AnnotationsFieldNumber, true):
                    task.Annotations = Intern(field, Annotations.Parser);
                    break;
                case (ClusterTask.ServiceAnnotationsFieldNumber, true):
                    task.ServiceAnnotations = Intern(field, Annotations.Parser);
                    break;
                case (ClusterTask.StatusFieldNumber, true):
                    task.Status = ReadStatus(field.Content);
                    break;
                case (ClusterTask.DesiredStateFieldNumber, false):
                    task.DesiredState = (TaskState)field.Value;
                    break;
                case (ClusterTask.NetworksFieldNumber, true) when last <= field.Number:
                    task = task.WithNetworks([.. task.Networks, ReadAttachment(field.Content)]);
                    break;
                case (ClusterTask.EndpointFieldNumber, true):
                    task.Endpoint = Intern(field, Endpoint.Parser);
                    break;
                case (ClusterTask.LogDriverFieldNumber, true):
                    task.LogDriver = Intern(field, Driver.Parser);
                    break;
                case (ClusterTask.SpecVersionFieldNumber, true):
                    task.SpecVersion = Intern(field, ObjectVersion.Parser);
                    break;
                case (ClusterTask.JobIterationFieldNumber, true):
                    task.JobIteration = Intern(field, ObjectVersion.Parser);
                    break;
                default:
                    return ClusterTask.Parser.ParseFrom(bytes);
            }
        }

        return field.IsAtEnd ? task : ClusterTask.Parser.ParseFrom(bytes);
    }

    private Meta ReadMeta(ReadOnlySpan<byte> bytes)
    {
        var meta = new Meta();
        var field = new ProtobufFields(bytes);
        for (int last = 0; field.MoveNext(); last = field.Number)
        {
            switch (field.Number > last && field.HasContent ? field.Number : 0)
            {
                case Meta.VersionFieldNumber:
                    meta.Version = Intern(field, ObjectVersion.Parser);
                    break;
                case Meta.CreatedAtFieldNumber:
                    meta.CreatedAt = Intern(field, Timestamp.Parser);
                    break;
                case Meta.UpdatedAtFieldNumber:
                    meta.UpdatedAt = Intern(field, Timestamp.Parser);
                    break;
                default:
                    return Meta.Parser.ParseFrom(bytes);
            }
        }

        return field.IsAtEnd ? meta : Meta.Parser.ParseFrom(bytes);
    }

    private ClusterTaskStatus ReadStatus(ReadOnlySpan<byte> bytes)
    {
        var status = new ClusterTaskStatus();
        var field = new ProtobufFields(bytes);
        for (int last = 0; field.MoveNext(); last = field.Number)
        {
            switch (field.Number > last ? field.Number : 0, field.HasContent)
            {
                case (0, _):
                    return ClusterTaskStatus.Parser.ParseFrom(bytes);
                case (ClusterTaskStatus.MessageFieldNumber, true) when Ascii.IsValid(field.Content):
                    status.Message = InternString(field);
                    break;
                case (ClusterTaskStatus.PortStatusFieldNumber, true):
                    status.PortStatus = Intern(field, PortStatus.Parser);
                    break;
                case (ClusterTaskStatus.AppliedByFieldNumber, true) when Ascii.IsValid(field.Content):
                    status.AppliedBy = InternString(field);
                    break;
                case (ClusterTaskStatus.AppliedAtFieldNumber, true):
                    status.AppliedAt = Intern(field, Timestamp.Parser);
                    break;
                default:
                    status.MergeFrom(bytes[field.Start..field.End]);
                    break;
            }
        }

        return field.IsAtEnd ? status : ClusterTaskStatus.Parser.ParseFrom(bytes);
    }

    private NetworkAttachment ReadAttachment(ReadOnlySpan<byte> bytes)
    {
        var field = new ProtobufFields(bytes);
        if (
            field.MoveNext()
            && field.IsMessage(NetworkAttachment.NetworkFieldNumber)
            && NetworkAttachment.Parser.ParseFrom(bytes[field.End..]) is { Network: null } attachment
        )
        {
            attachment.Network = Intern(field, Network.Parser);
            return attachment;
        }

        return NetworkAttachment.Parser.ParseFrom(bytes);
    }

    private T Intern<T>(in ProtobufFields field, MessageParser<T> parser)
        where T : class, IMessage<T> =>
        Find<T>(field.Content, field.Number, out int slot) ?? Add(slot, field.Content, parser.ParseFrom(field.Content));

    private string InternString(in ProtobufFields field) =>
        Find<string>(field.Content, field.Number, out int slot) ?? Add(slot, field.Content, Encoding.ASCII.GetString(field.Content));

    // Seed the hash with the field number, because different fields can have the same bytes (when empty, for example).
    private T? Find<T>(ReadOnlySpan<byte> bytes, int number, out int slot)
        where T : class
    {
        uint hash = (uint)number;
        foreach (ulong word in MemoryMarshal.Cast<byte, ulong>(bytes))
        {
            hash = BitOperations.Crc32C(hash, word);
        }

        foreach (byte rest in bytes[(bytes.Length & ~7)..])
        {
            hash = BitOperations.Crc32C(hash, rest);
        }

        slot = (int)(hash % Slots);
        return _cache?[slot] is (var known, T value) && bytes.SequenceEqual(known) ? value : null;
    }

    private T Add<T>(int slot, ReadOnlySpan<byte> bytes, T value)
    {
        if (_cache is null || _cachedBytes > MaxCachedBytes)
        {
            _cache = new (byte[]?, object?)[Slots];
            _cachedBytes = 0;
        }

        _cachedBytes += bytes.Length - (_cache[slot].Bytes?.Length ?? 0);
        _cache[slot] = (bytes.ToArray(), value);
        return value;
    }
}

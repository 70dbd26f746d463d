// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using ApiTask = Swarm.Api.Objects.Task;

namespace Swarm.Manager;

/// <summary>Reads the content of a log entry. The result is equal to the result of the protobuf parser.</summary>
/// <remarks>
/// Each task contains the spec of its service. So an entry with many new tasks contains the same bytes many times. This type reads them
/// only once, and these tasks share the spec. The protobuf parser reads all other content.
/// </remarks>
internal ref struct EntryReader
{
    private ReadOnlySpan<byte> _specBytes;
    private TaskSpec? _spec;

    /// <summary>Reads an entry.</summary>
    /// <exception cref="InvalidProtocolBufferException">The entry has an invalid format.</exception>
    public static InternalRaftRequest Read(ReadOnlySpan<byte> entry)
    {
        var reader = default(EntryReader);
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
                request.Action.Add(reader.ReadAction(fields.Content));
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
                return new StoreAction { Action = kind, Task = ReadTask(fields.Content) };
            }
        }

        return StoreAction.Parser.ParseFrom(action);
    }

    private ApiTask ReadTask(ReadOnlySpan<byte> task)
    {
        var fields = new ProtobufFields(task);
        while (fields.MoveNext())
        {
            if (fields.IsMessage(ApiTask.SpecFieldNumber))
            {
                // The protobuf format allows a second spec. Then the parser must merge both.
                var result = new ApiTask();
                result.MergeFrom(task[..fields.Start]);
                result.MergeFrom(task[fields.End..]);
                return result.Spec is null ? WithSpec(result, fields.Content) : ApiTask.Parser.ParseFrom(task);
            }
        }

        return ApiTask.Parser.ParseFrom(task);
    }

    private ApiTask WithSpec(ApiTask task, ReadOnlySpan<byte> spec)
    {
        if (_spec is null || !spec.SequenceEqual(_specBytes))
        {
            _spec = TaskSpec.Parser.ParseFrom(spec);
            _specBytes = spec;
        }

        task.Spec = _spec;
        return task;
    }
}

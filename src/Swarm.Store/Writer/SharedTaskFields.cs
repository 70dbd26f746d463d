// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Store.Internal;

/// <summary>Keeps the bytes of the large fields that the tasks of a service share: the spec and the annotations. Not thread-safe.</summary>
/// <remarks>The protobuf library would read all their texts and maps again for each task, even to calculate only its size.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SharedTaskFields
{
    // The library converts smaller fields in less time than a copy of the task needs.
    private const int MinBytes = 64;
    private const int MaxFields = 4096;
    private const int MaxBytes = 2 * 1024 * 1024;

    private readonly Dictionary<IMessage, byte[]> _fields = new(ReferenceEqualityComparer.Instance);
    private int _bytes;

    /// <summary>Gets the size of a message, in bytes.</summary>
    public int SizeOf(IMessage message) =>
        message is ClusterTask task && Split(task) is ({ } own, { } spec, { } labels)
            ? own.CalculateSize() + EntryActions.SizeOfField(spec.Length) + EntryActions.SizeOfField(labels.Length)
            : message.CalculateSize();

    /// <summary>Gets a copy of a task without the shared fields, and the bytes of these fields. Null if they are missing or small.</summary>
    public (ClusterTask Own, byte[] Spec, byte[] ServiceAnnotations)? Split(ClusterTask task)
    {
        if (task is not { Spec: { } spec, ServiceAnnotations: { } annotations })
        {
            return null;
        }

        byte[] specBytes = BytesOf(spec);
        byte[] annotationBytes = BytesOf(annotations);
        if (specBytes.Length + annotationBytes.Length < MinBytes)
        {
            return null;
        }

        ClusterTask own = task.ShallowCopy();
        own.Spec = null;
        own.ServiceAnnotations = null;
        return (own, specBytes, annotationBytes);
    }

    private byte[] BytesOf(IMessage field)
    {
        if (!_fields.TryGetValue(field, out byte[]? bytes))
        {
            if (_fields.Count >= MaxFields || _bytes > MaxBytes)
            {
                _fields.Clear();
                _bytes = 0;
            }

            bytes = field.ToByteArray();
            _fields[field] = bytes;
            _bytes += bytes.Length;
        }

        return bytes;
    }
}

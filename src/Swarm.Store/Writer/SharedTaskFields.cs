// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Google.Protobuf;
using Swarm.Api.Objects;

namespace Swarm.Store.Internal;

/// <summary>Caches the serialized spec and annotations that a service's tasks share. This type is not thread-safe.</summary>
/// <remarks>Without the cache, Protobuf would traverse all their strings and maps for every task, even just to compute its size.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class SharedTaskFields
{
    // Below this size, serializing the fields is cheaper than copying the task.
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

    /// <summary>
    /// Splits a task into its serialized shared fields and a copy without them. Returns null if the fields are missing or too small to
    /// benefit.
    /// </summary>
    public (ClusterTask Own, byte[] Spec, byte[] ServiceAnnotations)? Split(ClusterTask task)
    {
        if (task.Spec is not { } spec || task.ServiceAnnotations is not { } annotations)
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

// SPDX-License-Identifier: Apache-2.0
using System.Runtime.InteropServices;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Store.Tables;

/// <summary>
/// A compact, immutable representation of an unlabeled resource. A queue can hold millions of resources, each of which would take 16 heap
/// objects as a Protobuf message.
/// </summary>
internal sealed class PackedResource
{
    private const long NanosecondsPerSecond = 1_000_000_000;
    private static readonly Annotations NoAnnotations = new();
    private readonly ResourceShape _shape;

    // Null if the name is the id.
    private readonly string? _name;
    private readonly byte[] _payload;
    private readonly ulong _version;
    private readonly long _createdAt;
    private readonly long _updatedAt;

    /// <summary>
    /// Packs the commonly used fields and drops the rest. Callers must verify that the resource round-trips through <see cref="Unpack"/>.
    /// </summary>
    public PackedResource(Resource resource, ResourceShape shape)
    {
        _shape = shape;
        _name = resource.Annotations?.Name == resource.Id ? null : resource.Annotations?.Name;
        _payload = GetArray(resource.Payload.Value);
        _version = resource.Meta?.Version?.Index ?? 0;
        _createdAt = ToNanoseconds(resource.Meta?.CreatedAt);
        _updatedAt = ToNanoseconds(resource.Meta?.UpdatedAt);
    }

    /// <summary>Rebuilds the resource message without copying the payload.</summary>
    public Resource Unpack(string id) =>
        new()
        {
            Id = id,
            Meta = new Meta
            {
                Version = new ObjectVersion { Index = _version },
                CreatedAt = ToTimestamp(_createdAt),
                UpdatedAt = ToTimestamp(_updatedAt),
            },
            Annotations = NoAnnotations.WithName(_name ?? id),
            Kind = _shape.Kind,
            Payload = new Any { TypeUrl = _shape.TypeUrl, Value = UnsafeByteOperations.UnsafeWrap(_payload) },
        };

    private static byte[] GetArray(ByteString bytes) =>
        MemoryMarshal.TryGetArray(bytes.Memory, out ArraySegment<byte> part) && part.Array?.Length == part.Count
            ? part.Array
            : bytes.ToByteArray();

    private static long ToNanoseconds(Timestamp? time) => time is null ? 0 : unchecked((time.Seconds * NanosecondsPerSecond) + time.Nanos);

    private static Timestamp ToTimestamp(long nanoseconds) =>
        new() { Seconds = nanoseconds / NanosecondsPerSecond, Nanos = (int)(nanoseconds % NanosecondsPerSecond) };
}

/// <summary>Strings shared by many packed resources.</summary>
/// <param name="Kind">The extension name.</param>
/// <param name="TypeUrl">The payload type URL.</param>
internal sealed record ResourceShape(string Kind, string TypeUrl);

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Json;

// Mapperly writes the partial methods of the classes with [Mapper] during the build. They copy the properties with equal names, so a new
// field is one line in its message. A value of another type needs a method for its two types. The build fails if a property has no source.
// Mapperly treats all references in stored messages as nullable, so the types of such a method are nullable, too.
[assembly: MapperDefaults(
    PropertyNameMappingStrategy = PropertyNameMappingStrategy.CaseInsensitive,
    RequiredMappingStrategy = RequiredMappingStrategy.Target,
    EnabledConversions = MappingConversionType.Enumerable | MappingConversionType.Dictionary
)]

namespace Swarm.EngineApi.Objects;

/// <summary>Converts the values that many messages contain.</summary>
internal static class ValueMapping
{
    public static DockerDriver? ToDocker(Driver? stored) =>
        stored is null ? null : new DockerDriver { Name = stored.Name, Options = ObjectMapping.ToMap(stored.Options) };

    public static Driver? ToStored(DockerDriver? sent) =>
        sent is null ? null : new Driver { Name = sent.Name, Options = { sent.Options ?? [] } };

    public static ByteString? ToStored(byte[]? sent) => ByteString.CopyFrom(sent ?? []);

    public static byte[] ToBytes(ByteString stored) => stored.ToByteArray();

    public static string ToText(ByteString stored) => stored.ToStringUtf8();

    public static long ToNanoseconds(Duration stored) => GoTime.ToNanoseconds(stored);

    public static Duration? ToDuration(long? sent) => sent is { } nanoseconds ? GoTime.FromNanoseconds(nanoseconds) : null;

    /// <summary>Converts a duration that cannot be null in the Engine API. There, 0 means that it is missing.</summary>
    public static Duration? ToDurationOrNull(long sent) => sent == 0 ? null : GoTime.FromNanoseconds(sent);
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Json;

// Mapperly generates the partial methods of [Mapper] classes at build time. It matches properties by name, so a new field only needs to be
// added to its message. Properties whose types differ need a conversion method, and a property without a source fails the build. Conversion
// methods use nullable types because Mapperly treats every reference in a stored message as nullable.
[assembly: MapperDefaults(
    PropertyNameMappingStrategy = PropertyNameMappingStrategy.CaseInsensitive,
    RequiredMappingStrategy = RequiredMappingStrategy.Target,
    EnabledConversions = MappingConversionType.Enumerable | MappingConversionType.Dictionary
)]

namespace Swarm.EngineApi.Objects;

/// <summary>Value conversions shared by many messages.</summary>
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

    /// <summary>Converts a non-nullable Engine API duration, where 0 means unset.</summary>
    public static Duration? ToDurationOrNull(long sent) => sent == 0 ? null : GoTime.FromNanoseconds(sent);
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Services.Stored;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>
/// Converts Docker Engine plugin specs. Only engines with experimental features enabled can create plugin services, but any cluster may
/// contain them.
/// </summary>
[Mapper(AutoUserMappings = false)]
internal static partial class PluginMapping
{
    /// <summary>The runtime name used in both the store and the Engine API.</summary>
    public const string Kind = "plugin";

    // Docker's type URL isn't based on the message name, so Any.Pack and Any.Unpack can't be used.
    private const string TypeUrl = "types.docker.com/RuntimePlugin";

    /// <summary>Converts a plugin spec, returning an empty one if the payload can't be parsed.</summary>
    public static DockerPluginSpec ToDocker(GenericRuntimeSpec stored)
    {
        try
        {
            return Copy(PluginSpec.Parser.ParseFrom(stored.Payload?.Value ?? ByteString.Empty));
        }
        catch (InvalidProtocolBufferException)
        {
            return new DockerPluginSpec();
        }
    }

    /// <summary>Converts a plugin spec sent by a client.</summary>
    public static GenericRuntimeSpec ToStored(DockerPluginSpec sent) =>
        new()
        {
            Kind = Kind,
            Payload = new Any { TypeUrl = TypeUrl, Value = Copy(sent).ToByteString() },
        };

    private static partial DockerPluginSpec Copy(PluginSpec stored);

    private static partial PluginSpec Copy(DockerPluginSpec sent);
}

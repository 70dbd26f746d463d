// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Riok.Mapperly.Abstractions;
using Swarm.Api;
using Swarm.EngineApi.Services.Stored;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>
/// Converts plugins of the Docker Engine. Only engines with experimental features create such services, but each cluster can contain them.
/// </summary>
[Mapper(AutoUserMappings = false)]
internal static partial class PluginMapping
{
    /// <summary>The name of this runtime, in the store and in the Engine API.</summary>
    public const string Kind = "plugin";

    // Docker writes this text instead of a name of a message, so the methods Pack and Unpack cannot be used.
    private const string TypeUrl = "types.docker.com/RuntimePlugin";

    /// <summary>Converts a plugin. A payload that cannot be read becomes an empty plugin.</summary>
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

    /// <summary>Converts a plugin from a client.</summary>
    public static GenericRuntimeSpec ToStored(DockerPluginSpec sent) =>
        new()
        {
            Kind = Kind,
            Payload = new Any { TypeUrl = TypeUrl, Value = Copy(sent).ToByteString() },
        };

    private static partial DockerPluginSpec Copy(PluginSpec stored);

    private static partial PluginSpec Copy(DockerPluginSpec sent);
}

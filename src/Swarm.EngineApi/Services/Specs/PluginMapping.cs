// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.EngineApi.Services.Stored;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>
/// Converts plugins of the Docker Engine. Only engines with experimental features create such services, but each cluster can contain them.
/// </summary>
internal static class PluginMapping
{
    /// <summary>The name of this runtime, in the store and in the Engine API.</summary>
    public const string Kind = "plugin";

    // Docker writes this text instead of a name of a message, so the methods Pack and Unpack cannot be used.
    private const string TypeUrl = "types.docker.com/RuntimePlugin";

    /// <summary>Converts a plugin. A payload that cannot be read becomes an empty plugin.</summary>
    public static DockerPluginSpec ToDocker(GenericRuntimeSpec stored)
    {
        PluginSpec plugin;
        try
        {
            plugin = PluginSpec.Parser.ParseFrom(stored.Payload?.Value ?? ByteString.Empty);
        }
        catch (InvalidProtocolBufferException)
        {
            return new DockerPluginSpec();
        }

        return new DockerPluginSpec
        {
            Name = plugin.Name,
            Remote = plugin.Remote,
            Privileges = [.. plugin.Privileges.Select(static p =>
                new DockerPluginPrivilege { Name = p.Name, Description = p.Description, Value = [.. p.Value] })],
            Disabled = plugin.Disabled,
            Env = [.. plugin.Env],
        };
    }

    /// <summary>Converts a plugin from a client.</summary>
    public static GenericRuntimeSpec ToStored(DockerPluginSpec sent)
    {
        var plugin = new PluginSpec
        {
            Name = sent.Name,
            Remote = sent.Remote,
            Privileges =
            {
                (sent.Privileges ?? []).Select(static p =>
                    new PluginPrivilege { Name = p.Name, Description = p.Description, Value = { p.Value ?? [] } }),
            },
            Disabled = sent.Disabled,
            Env = { sent.Env ?? [] },
        };
        return new GenericRuntimeSpec { Kind = Kind, Payload = new Any { TypeUrl = TypeUrl, Value = plugin.ToByteString() } };
    }
}

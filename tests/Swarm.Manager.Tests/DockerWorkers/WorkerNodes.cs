// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Manager.Tests.Introductions;

/// <summary>Creates workers that are Docker Engines, and other nodes.</summary>
internal static class WorkerNodes
{
    public static readonly NodeDescription Engine = Describe(("Log", "json-file"), ("Network", "overlay"), ("Volume", "local"));

    public static readonly NodeDescription Native = Describe(("Network", "overlay"), ("Runtime", "process"));

    public static Node Node(
        string id,
        string address,
        NodeDescription? description = null,
        NodeStatus.Types.State state = NodeStatus.Types.State.Ready
    ) =>
        new()
        {
            Id = id,
            Description = description ?? Engine,
            Status = new NodeStatus { State = state, Addr = address },
        };

    private static NodeDescription Describe(params (string Type, string Name)[] plugins) =>
        new()
        {
            Engine = new EngineDescription
            {
                Plugins = { plugins.Select(static p => new PluginDescription { Type = p.Type, Name = p.Name }) },
            },
        };
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.EngineApi.Json;
using Swarm.EngineApi.Objects;

namespace Swarm.EngineApi.Nodes;

/// <summary>
/// Writes the list of all nodes. Each <c>docker</c> command that waits for a service requests this list five times per second, but nodes
/// change rarely. So this class keeps the last JSON text. Thread-safe.
/// </summary>
internal sealed class NodeList
{
    private volatile Written? _last;

    /// <summary>Writes the list as JSON, in the order of the ids.</summary>
    /// <param name="nodes">All nodes with their status as managers.</param>
    public ReadOnlyMemory<byte> Write(IReadOnlyList<Node> nodes)
    {
        // Stored objects never change. So the comparison only reads the content of managers, which are copies with their status.
        if (_last is not { } last || !last.Nodes.SequenceEqual(nodes))
        {
            List<DockerNode> list = [.. ClusterObjects.InOrder(nodes).Select(NodeMapping.ToDocker)];
            _last = last = new Written(nodes, EngineJson.Write(list));
        }

        return last.Body;
    }

    private sealed record Written(IReadOnlyList<Node> Nodes, ReadOnlyMemory<byte> Body);
}

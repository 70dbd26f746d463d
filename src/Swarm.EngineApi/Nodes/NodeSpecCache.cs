// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.EngineApi.Nodes;

/// <summary>A thread-safe cache of the node specs that clients have read.</summary>
/// <remarks>
/// A client sends the node version it last read with each update. Managers increment that version even when only the node's status changes,
/// such as during certificate renewal. Without this cache, the update would be rejected even though no one else changed the spec.
/// </remarks>
internal sealed class NodeSpecCache
{
    /// <summary>The cache capacity. The oldest spec is evicted first.</summary>
    public const int MaxSpecs = 1_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Id, ulong Version), NodeSpec> _specs = [];
    private readonly Queue<(string Id, ulong Version)> _order = new();

    /// <summary>Caches the spec of a node that is being returned to a client.</summary>
    /// <param name="node">The node. Its spec must not be modified afterward.</param>
    public void Add(Node node)
    {
        (string, ulong) key = (node.Id, node.Meta?.Version?.Index ?? 0);
        lock (_lock)
        {
            if (node.Spec is null || !_specs.TryAdd(key, node.Spec))
            {
                return;
            }

            _order.Enqueue(key);
            if (_order.Count > MaxSpecs)
            {
                _specs.Remove(_order.Dequeue());
            }
        }
    }

    /// <summary>Finds the spec that a client has read.</summary>
    /// <returns>The spec, or null if no client has read this version recently.</returns>
    public NodeSpec? Find(string id, ulong version)
    {
        lock (_lock)
        {
            return _specs.GetValueOrDefault((id, version));
        }
    }
}

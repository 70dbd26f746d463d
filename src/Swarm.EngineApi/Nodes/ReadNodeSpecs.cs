// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.EngineApi.Nodes;

/// <summary>
/// Remembers the specs of nodes that clients have read. Thread-safe.
/// </summary>
/// <remarks>
/// With each change, a client sends the version of the node that it has read. Managers increase this version also when only the state of the
/// node changes, for example while it gets a new certificate. They would then reject the change, although nobody else has changed the spec.
/// </remarks>
internal sealed class ReadNodeSpecs
{
    /// <summary>The maximum number of specs. A new one replaces the oldest one.</summary>
    public const int MaxSpecs = 1_000;

    private readonly Lock _lock = new();
    private readonly Dictionary<(string Id, ulong Version), NodeSpec> _specs = [];
    private readonly Queue<(string Id, ulong Version)> _order = new();

    /// <summary>Adds the spec of a node that a client reads.</summary>
    /// <param name="node">The node. Its spec must not change.</param>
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
    /// <returns>The spec. Null if nobody has read this version lately.</returns>
    public NodeSpec? Find(string id, ulong version)
    {
        lock (_lock)
        {
            return _specs.GetValueOrDefault((id, version));
        }
    }
}

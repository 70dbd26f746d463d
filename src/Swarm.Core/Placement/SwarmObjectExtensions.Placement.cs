// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

public static partial class SwarmObjectExtensions
{
    /// <summary>
    /// Gets whether a node is a worker that is reserved for untrusted code. Give such a node no work or data beyond what its own tasks need.
    /// </summary>
    public static bool IsReservedWorker(this Node node)
    {
        ArgumentNullException.ThrowIfNull(node);
        return node.Role == NodeRole.Worker && ReservedNodes.Of(node).Length > 0;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Store.Internal;

/// <summary>Looks up nodes through a reader's <see cref="IHostnameIndex"/>, falling back to all nodes if it has no index.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HostnameLookups
{
    /// <summary>Gets the nodes with the given host name.</summary>
    public static IEnumerable<Node> NodesWithHostname(this IStoreReader state, string hostname) =>
        state is IHostnameIndex index ? index.NodesWithHostname(hostname) : state.All<Node>();

    /// <summary>Gets the nodes that report a host name owned by the given node.</summary>
    public static IEnumerable<Node> NodesWithHostnameOf(this IStoreReader state, string ownerId) =>
        state is IHostnameIndex index ? index.NodesWithHostnameOf(ownerId) : state.All<Node>();
}

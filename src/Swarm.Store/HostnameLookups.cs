// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Store.Internal;

/// <summary>Uses the <see cref="IHostnameIndex"/> of a reader. A reader without this index returns all nodes.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HostnameLookups
{
    /// <summary>Gets the nodes with a host name.</summary>
    public static IEnumerable<Node> NodesWithHostname(this IStoreReader state, string hostname) =>
        state is IHostnameIndex index ? index.NodesWithHostname(hostname) : state.All<Node>();

    /// <summary>Gets the nodes whose host name belongs to the node with this id.</summary>
    public static IEnumerable<Node> NodesWithHostnameOf(this IStoreReader state, string ownerId) =>
        state is IHostnameIndex index ? index.NodesWithHostnameOf(ownerId) : state.All<Node>();
}

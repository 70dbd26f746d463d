// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Store;

/// <summary>
/// A reader that indexes nodes by host name. Kept separate from <see cref="IStoreReader"/> because users implement that interface.
/// </summary>
internal interface IHostnameIndex
{
    /// <summary>Gets a superset of the nodes that own the host name, in <see cref="IStoreReader.All"/> order.</summary>
    IEnumerable<Node> NodesWithHostname(string hostname);

    /// <summary>Gets a superset of the nodes that report a host name owned by the given node, in <c>All</c> order.</summary>
    IEnumerable<Node> NodesWithHostnameOf(string ownerId);
}

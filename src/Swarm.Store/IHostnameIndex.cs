// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;

namespace Swarm.Store;

/// <summary>A reader with an index of host names. This is not a part of <see cref="IStoreReader"/>, because users implement that interface.</summary>
internal interface IHostnameIndex
{
    /// <summary>Gets at least the nodes that own a host name, in the order of <see cref="IStoreReader.All"/>.</summary>
    IEnumerable<Node> NodesWithHostname(string hostname);

    /// <summary>Gets at least the nodes that report a host name that belongs to the given node, in the same order.</summary>
    IEnumerable<Node> NodesWithHostnameOf(string ownerId);
}

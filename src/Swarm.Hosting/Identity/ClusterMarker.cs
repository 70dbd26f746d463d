// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// The record that a node created a cluster. It is stored outside of the node's state directory, so it still exists if that directory is
/// lost.
/// </summary>
/// <param name="ClusterId">The id of the cluster.</param>
/// <param name="Location">The location of the record, for messages to people. For example, a path.</param>
public sealed record ClusterMarker(string ClusterId, string Location);

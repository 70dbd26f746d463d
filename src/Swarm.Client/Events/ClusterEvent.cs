// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Client;

/// <summary>A cluster event, with machine-readable fields and a description. Immutable.</summary>
/// <param name="Time">When the event occurred or, for a removal, when the client received it.</param>
/// <param name="Kind">The object kind.</param>
/// <param name="Action">
/// A lowercase keyword. <c>create</c>, <c>update</c> and <c>remove</c> apply to all objects. Tasks also report their new state, such as
/// <c>running</c> or <c>failed</c>, and nodes their new state, availability or role.
/// </param>
/// <param name="Id">The object ID.</param>
/// <param name="Name">The object name. Tasks are named SERVICE.SLOT, or SERVICE.NODE in a global service.</param>
/// <param name="Text">A description to display after the name, such as "failed on node-1: exit code 3".</param>
public sealed record ClusterEvent(DateTimeOffset Time, ObjectKind Kind, string Action, string Id, string Name, string Text)
{
    /// <summary>Gets the name of the related service, or an empty string if there is none.</summary>
    public string Service { get; init; } = "";

    /// <summary>Gets the name of the related node, or an empty string if there is none.</summary>
    public string Node { get; init; } = "";
}

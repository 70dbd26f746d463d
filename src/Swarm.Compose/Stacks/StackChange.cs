// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Compose;

/// <summary>A change to one object in a stack. Immutable.</summary>
/// <param name="Action">The action.</param>
/// <param name="Kind">The object kind: service, network, secret or config.</param>
/// <param name="Name">The name of the object in the cluster.</param>
/// <param name="Id">The object ID, or an empty string if the object does not exist yet.</param>
public sealed record StackChange(StackAction Action, ObjectKind Kind, string Name, string Id = "")
{
    /// <summary>Gets an effect that is easy to miss, such as a new replica count, or an empty string.</summary>
    public string Detail { get; init; } = "";

    /// <summary>Describes the change as <c>docker stack</c> does.</summary>
    /// <returns>A message such as <c>Creating network shop_default</c>.</returns>
    public override string ToString()
    {
        string kind = Kind.ToString().ToLowerInvariant();
        return Action switch
        {
            StackAction.Create => $"Creating {kind} {Name}",
            StackAction.Update => $"Updating {kind} {Name} (id: {Id})",
            StackAction.Remove => $"Removing {kind} {Name}",
            _ => $"The {kind} {Name} has not changed",
        };
    }
}

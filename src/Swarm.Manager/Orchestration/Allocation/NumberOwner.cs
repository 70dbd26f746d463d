// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Orchestration.Allocation;

/// <summary>A stored object that has addresses, ports or other numbers.</summary>
/// <param name="Kind">The kind of the object.</param>
/// <param name="Id">The id of the object.</param>
internal readonly record struct NumberOwner(ObjectKind Kind, string Id)
{
    /// <summary>Names the object in messages.</summary>
    public override string ToString() => $"{Kind.ToString().ToLowerInvariant()} {Id}";
}

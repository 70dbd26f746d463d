// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Data that would be lost with a node, because no other node that is up has all of it. Immutable.</summary>
/// <param name="Kind">What it is.</param>
/// <param name="Name">The name of the volume, or the ID of the workspace or snapshot.</param>
public sealed record LastCopy(DataKind Kind, string Name)
{
    /// <summary>Returns a description such as <c>volume rows</c>.</summary>
    public override string ToString() => $"{Kind.ToString().ToLowerInvariant()} {Name}";
}

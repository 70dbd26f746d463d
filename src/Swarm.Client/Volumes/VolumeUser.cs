// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Something that mounts a local volume, or will when it next runs. Immutable.</summary>
/// <param name="Kind">What it is.</param>
/// <param name="Name">The name of the service or pool, or the ID of the run, sandbox or workspace.</param>
public sealed record VolumeUser(VolumeUserKind Kind, string Name)
{
    /// <summary>Gets whether it is a suspended workspace.</summary>
    public bool IsSuspended { get; init; }

    /// <summary>Returns a description such as <c>workspace alice (suspended)</c>.</summary>
    public override string ToString() => $"{Kind.ToString().ToLowerInvariant()} {Name}{(IsSuspended ? " (suspended)" : "")}";
}

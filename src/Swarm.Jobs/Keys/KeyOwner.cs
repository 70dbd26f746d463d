// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The host that owns a key. Immutable.</summary>
public sealed record KeyOwner
{
    /// <summary>Gets the id of its node.</summary>
    public string NodeId { get; init; } = "";

    /// <summary>Gets the name of its node.</summary>
    public string Hostname { get; init; } = "";

    /// <summary>Gets the host name or IP address at which other nodes reach it, without a port.</summary>
    public string Address { get; init; } = "";

    /// <summary>Gets whether it is this host.</summary>
    public bool IsLocal { get; init; }
}

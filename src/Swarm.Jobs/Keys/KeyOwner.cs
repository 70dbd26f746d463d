// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The host that owns a key. Immutable.</summary>
public sealed record KeyOwner
{
    /// <summary>Gets the owner's node id.</summary>
    public string NodeId { get; init; } = "";

    /// <summary>Gets the owner's host name.</summary>
    public string Hostname { get; init; } = "";

    /// <summary>Gets the host name or IP address that other nodes use to reach the owner, without a port.</summary>
    public string Address { get; init; } = "";

    /// <summary>Gets whether this host is the owner.</summary>
    public bool IsLocal { get; init; }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Networking.Firewall;

/// <summary>The point at which packets enter an nftables chain.</summary>
/// <param name="Type"><c>filter</c>, <c>nat</c> or <c>route</c>.</param>
/// <param name="Name"><c>prerouting</c>, <c>input</c>, <c>forward</c>, <c>output</c> or <c>postrouting</c>.</param>
/// <param name="Priority">
/// The order among chains on the same hook, lowest first: -150 for mangle, -100 for DNAT, 0 for filter and 100 for SNAT.
/// </param>
public readonly record struct NftHook(string Type, string Name, int Priority)
{
    /// <summary>The device for an <c>ingress</c> or <c>egress</c> hook, or null for other hooks.</summary>
    internal string? Device { get; init; }

    /// <summary>The hook in <c>nft</c> syntax.</summary>
    internal string Text =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"type {Type} hook {Name} {(Device is null ? "" : $"device \"{Device}\" ")}priority {Priority}; policy accept;"
        );
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Networking.Firewall;

/// <summary>The point at which packets enter an nftables chain.</summary>
/// <param name="Type"><c>filter</c>, <c>nat</c> or <c>route</c>.</param>
/// <param name="Name"><c>prerouting</c>, <c>input</c>, <c>forward</c>, <c>output</c> or <c>postrouting</c>.</param>
/// <param name="Priority">
/// The order of chains with the same hook. Lower numbers run first: -150 is mangle, -100 destination translation, 0 filter, 100 source
/// translation.
/// </param>
public readonly record struct NftHook(string Type, string Name, int Priority)
{
    /// <summary>The link whose frames enter the chain, for the hooks <c>ingress</c> and <c>egress</c>. Null for all other hooks.</summary>
    internal string? Device { get; init; }

    /// <summary>The hook in the format of <c>nft</c>.</summary>
    internal string Text =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"type {Type} hook {Name} {(Device is null ? "" : $"device \"{Device}\" ")}priority {Priority}; policy accept;"
        );
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>The desired content of an nftables chain.</summary>
/// <param name="Name">The chain's name within its table.</param>
/// <param name="Rules">The rules in order, in <c>nft</c> syntax, for example <c>ip daddr 10.0.0.5 tcp dport 80 accept</c>.</param>
public sealed record NftChain(string Name, IReadOnlyList<string> Rules)
{
    /// <summary>
    /// Gets the hook that this chain attaches to, with an accept policy. The default is null, meaning the chain is only a jump target.
    /// </summary>
    public NftHook? Hook { get; init; }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Networking.Firewall;

/// <summary>The desired content of an nftables table. <see cref="NftClient"/> replaces the complete table.</summary>
/// <param name="Family">The packets that the table processes.</param>
/// <param name="Name">
/// The name. No other program can use the same name. Allowed are letters, digits, <c>-</c> and <c>_</c>, but no keywords of <c>nft</c>.
/// </param>
/// <param name="Chains">The chains. A chain must come after the chains that it jumps to.</param>
public sealed record NftTable(NftFamily Family, string Name, IReadOnlyList<NftChain> Chains)
{
    /// <summary>Sets, maps and other declarations before the chains, in the format of <c>nft</c>. Default: "".</summary>
    public string Declarations { get; init; } = "";

    /// <summary>Whether the table processes all frames at single links (<c>netdev</c>). <see cref="Family"/> is then ignored.</summary>
    internal bool IsForFrames { get; init; }

    /// <summary>The family and name in the format of <c>nft</c>.</summary>
    internal string QualifiedName =>
        $"{(Family switch { _ when IsForFrames => "netdev", NftFamily.IPv4 => "ip", NftFamily.IPv6 => "ip6", _ => "inet" })} {CheckName(Name)}";

    /// <summary>The chains without their rules, in the format that <c>nft</c> prints.</summary>
    internal string ChainHeaders => string.Concat(Chains.Select(static c => $"chain {c.Name} {{{c.Hook?.Text}"));

    /// <summary>Creates a script that replaces the table in one step.</summary>
    /// <param name="keepChains">
    /// Whether the table exists and has the same chains. Then only the rules are replaced. A new chain does not become active at exactly
    /// the moment when the old chain is removed. A connection that starts between these moments would be translated only partly.
    /// </param>
    internal string ToScript(bool keepChains = false)
    {
        var script = new StringBuilder();

        // The first line creates the table if it does not exist. Otherwise the second line would fail.
        script.Append(CultureInfo.InvariantCulture, $"table {QualifiedName}\n{(keepChains ? "flush" : "delete")} table {QualifiedName}\n");
        script.Append(CultureInfo.InvariantCulture, $"table {QualifiedName} {{\n{Declarations}\n");
        foreach (NftChain chain in Chains)
        {
            script.Append(CultureInfo.InvariantCulture, $"chain {CheckName(chain.Name)} {{\n");
            if (chain.Hook is { } hook)
            {
                script.Append(hook.Text).Append('\n');
            }

            foreach (string rule in chain.Rules)
            {
                script.Append(rule).Append('\n');
            }

            script.Append("}\n");
        }

        return script.Append("}\n").ToString();
    }

    private static string CheckName(string name) =>
        name.Length is > 0 and < 128 && name.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? name
            : throw new ArgumentException($"'{name}' is not a valid name for nftables: use letters, digits, - and _", nameof(name));
}

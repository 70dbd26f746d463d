// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Networking.Firewall;

/// <summary>The desired contents of an nftables table. <see cref="NftClient"/> replaces the entire table.</summary>
/// <param name="Family">The address family.</param>
/// <param name="Name">
/// The table name, which no other software may use. It can contain letters, digits, <c>-</c> and <c>_</c>, and must not be an <c>nft</c>
/// keyword.
/// </param>
/// <param name="Chains">The chains. A chain must come after the chains that it jumps to.</param>
public sealed record NftTable(NftFamily Family, string Name, IReadOnlyList<NftChain> Chains)
{
    /// <summary>Gets the sets, maps and other declarations that precede the chains, in <c>nft</c> syntax. The default is empty.</summary>
    public string Declarations { get; init; } = "";

    /// <summary>
    /// Whether this is a <c>netdev</c> table, which sees every frame on specific devices. If so, <see cref="Family"/> is ignored.
    /// </summary>
    internal bool IsForFrames { get; init; }

    /// <summary>The family and name in <c>nft</c> syntax.</summary>
    internal string QualifiedName =>
        $"{(Family switch { _ when IsForFrames => "netdev", NftFamily.IPv4 => "ip", NftFamily.IPv6 => "ip6", _ => "inet" })} {CheckName(Name)}";

    /// <summary>The chains without their rules, in the format that <c>nft</c> prints.</summary>
    internal string ChainHeaders => string.Concat(Chains.Select(static c => $"chain {c.Name} {{{c.Hook?.Text}"));

    /// <summary>Creates a script that replaces the table atomically.</summary>
    /// <param name="keepChains">
    /// Whether to replace only the rules, which requires an existing table with the same chains. Swapping chains is not fully atomic, so a
    /// connection opened during the swap could be only partially NATed.
    /// </param>
    internal string ToScript(bool keepChains = false)
    {
        var script = new StringBuilder();

        // Declare the table first, because flush and delete fail if it doesn't exist.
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
            : throw new ArgumentException($"'{name}' is not a valid nftables name: use letters, digits, - and _", nameof(name));
}

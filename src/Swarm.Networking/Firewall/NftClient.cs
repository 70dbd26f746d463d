// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>
/// Manages nftables tables in one network namespace. Each table is replaced in one step, so a packet sees either the old or the new rules.
/// Tables of other owners do not change. Uses the tool <c>nft</c>. Thread-safe.
/// </summary>
/// <param name="ns">The network namespace. Do not dispose it while the client is in use.</param>
public sealed class NftClient(NetworkNamespace ns)
{
    private const string Tool = "nft";

    // The chains of the tables that this client applied. They are valid until another program changes rules. This cache is important,
    // because listing a large table takes as long as replacing it.
    private readonly Dictionary<string, string> _chainHeaders = [];
    private uint? _generation;

    /// <summary>
    /// Checks whether nftables rules can be set: the tool is installed, the kernel supports them, and this process has permission.
    /// </summary>
    /// <returns>False if not. Use iptables instead.</returns>
    public bool IsAvailable()
    {
        // The small kernels of Debian support nftables, but not its tables for IP.
        var nothing = new NftTable(NftFamily.IPv4, "swarm-probe", []);
        try
        {
            return FirewallTool.TryRun(ns, Tool, ["-c", "-f", "-"], nothing.ToScript(), out _, out _);
        }
        catch (FirewallException)
        {
            return false;
        }
    }

    /// <summary>Replaces a table in the kernel. Creates the table if it does not exist.</summary>
    /// <param name="table">The desired table.</param>
    /// <exception cref="FirewallException">
    /// A rule was rejected, or the tool is not installed. The table in the kernel did not change.
    /// </exception>
    public void Apply(NftTable table)
    {
        ArgumentNullException.ThrowIfNull(table);
        lock (_chainHeaders)
        {
            using RuleGeneration generation = ns.Run(static () => new RuleGeneration());
            uint? before = generation.Read();
            if (before is null || before != _generation)
            {
                // Another program changed rules, so the cached chains can be wrong.
                _chainHeaders.Clear();
            }

            string? existing =
                table.Declarations.Length > 0 ? null : _chainHeaders.GetValueOrDefault(table.QualifiedName) ?? ChainHeadersOf(Read(table));
            _generation = null;
            FirewallTool.Run(ns, Tool, ["-f", "-"], table.ToScript(keepChains: existing == table.ChainHeaders));
            uint? after = generation.Read();
            if (before is not null && after == before + 1)
            {
                _generation = after;
                _chainHeaders[table.QualifiedName] = table.ChainHeaders;
            }
        }
    }

    /// <summary>
    /// Reads a table from the kernel. Compare the result with the result directly after <see cref="Apply"/> to detect changes by other
    /// programs.
    /// </summary>
    /// <param name="table">The table. Only its family and name are used.</param>
    /// <returns>The table in the format of <c>nft</c>, without counters. Null if it does not exist.</returns>
    /// <exception cref="FirewallException">The tool is not installed.</exception>
    public string? Read(NftTable table)
    {
        ArgumentNullException.ThrowIfNull(table);
        return FirewallTool.TryRun(
            ns,
            Tool,
            ["--stateless", "--numeric-priority", "list", "table", .. table.QualifiedName.Split(' ')],
            "",
            out string text,
            out _
        )
            ? text
            : null;
    }

    /// <summary>Removes a table. Does nothing if the table does not exist.</summary>
    /// <param name="table">The table. Only its family and name are used.</param>
    /// <exception cref="FirewallException">The table could not be removed.</exception>
    public void Remove(NftTable table)
    {
        ArgumentNullException.ThrowIfNull(table);
        FirewallTool.Run(ns, Tool, ["-f", "-"], $"table {table.QualifiedName}\ndelete table {table.QualifiedName}\n");
    }

    /// <summary>Checks whether other tables have rules for forwarded packets.</summary>
    internal bool HasOtherForwardRules(NftTable own)
    {
        string ownChains = Read(own) ?? "";
        return FirewallTool.TryRun(ns, Tool, ["list", "chains"], "", out string text, out _)
            && CountForward(text) > CountForward(ownChains);
    }

    /// <summary>Checks whether any table has a chain with this name.</summary>
    internal bool HasChainOfAnyOwner(string name) =>
        FirewallTool.TryRun(ns, Tool, ["list", "chains"], "", out string text, out _)
        && text.Contains($"chain {name} {{", StringComparison.Ordinal);

    private static int CountForward(string text) => text.Split(" hook forward ").Length - 1;

    private static string ChainHeadersOf(string? listing)
    {
        string[] lines = listing?.Split('\n', StringSplitOptions.TrimEntries) ?? [];
        return string.Concat(
            lines.Where(static l => l.StartsWith("chain ", StringComparison.Ordinal) || l.StartsWith("type ", StringComparison.Ordinal))
        );
    }
}

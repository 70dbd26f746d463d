// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Networking.Firewall;

/// <summary>
/// Manages nftables tables in a network namespace using <c>nft</c>. Each table is replaced atomically, so a packet sees either the old or
/// the new rules. Other tables are left untouched. This type is thread-safe.
/// </summary>
/// <param name="ns">The network namespace. Do not dispose it while the client is in use.</param>
public sealed class NftClient(NetworkNamespace ns)
{
    private const string Tool = "nft";

    // Chain headers for the tables this client has applied, valid until another process changes the rules. Cached because listing a large
    // table takes as long as replacing it.
    private readonly Dictionary<string, string> _chainHeaders = [];
    private uint? _generation;

    /// <summary>
    /// Checks whether nftables is usable: the tool is installed, the kernel supports it, and this process has permission.
    /// </summary>
    /// <returns>True if nftables is usable; false if the caller should fall back to iptables.</returns>
    public bool IsAvailable()
    {
        // Probe with an IPv4 table, because Debian's minimal kernels support nftables but not its IP families.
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

    /// <summary>Creates or replaces a table in the kernel.</summary>
    /// <param name="table">The desired table.</param>
    /// <exception cref="FirewallException">
    /// A rule was rejected, or the tool is not installed. The existing table is left unchanged.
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
                // Another process may have changed the rules, making the cache stale.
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
    /// Reads a table from the kernel. To detect external changes, compare the result with one taken right after <see cref="Apply"/>.
    /// </summary>
    /// <param name="table">The table. Only its family and name are used.</param>
    /// <returns>The table in <c>nft</c> syntax, without counters, or null if it does not exist.</returns>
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

    /// <summary>Removes a table if it exists.</summary>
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

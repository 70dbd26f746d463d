// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text;

namespace Swarm.Networking.Firewall;

/// <summary>
/// Manages the iptables chains that share a name prefix in a network namespace, using <c>iptables-save</c> and <c>iptables-restore</c>. The
/// chains are replaced together, atomically per table, and other chains and rules are left untouched. This type is thread-safe, but two
/// clients must not share a prefix because they would remove each other's chains.
/// </summary>
public sealed class IptablesClient
{
    private const int MaxName = 28;
    private const string Commit = "COMMIT\n";
    private readonly NetworkNamespace _namespace;
    private readonly string _prefix;
    private readonly string _tool;

    /// <summary>Creates a client.</summary>
    /// <param name="ns">The network namespace. Do not dispose it while the client is in use.</param>
    /// <param name="prefix">The prefix of all chain names, for example <c>SWARM-</c>.</param>
    /// <param name="backend">The iptables backend to use. See <see cref="Detect"/>.</param>
    /// <param name="isIPv6">Whether to use <c>ip6tables</c>.</param>
    public IptablesClient(NetworkNamespace ns, string prefix, IptablesBackend backend, bool isIPv6 = false)
    {
        ArgumentNullException.ThrowIfNull(ns);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        _namespace = ns;
        _prefix = prefix;
        _tool = $"{(isIPv6 ? "ip6tables" : "iptables")}-{(backend == IptablesBackend.Legacy ? "legacy" : "nft")}";
    }

    /// <summary>
    /// Detects which backend a network namespace uses: the one with a <c>DOCKER-USER</c> chain, or else the one with more rules. Ties go to
    /// the system default.
    /// </summary>
    /// <returns>The backend, or null if neither is available.</returns>
    public static IptablesBackend? Detect(NetworkNamespace ns)
    {
        ArgumentNullException.ThrowIfNull(ns);
        string[]? legacy = TryRead(ns, "iptables-legacy-save");
        string[]? nft = TryRead(ns, "iptables-nft-save");
        if (legacy is null)
        {
            return nft is null ? null : IptablesBackend.Nft;
        }

        int order = nft is null ? 1 : Rank(legacy).CompareTo(Rank(nft));
        bool isLegacy =
            order == 0 ? FirewallTool.Run(ns, "iptables", ["--version"]).Contains("legacy", StringComparison.Ordinal) : order > 0;
        return isLegacy ? IptablesBackend.Legacy : IptablesBackend.Nft;

        static (bool, int) Rank(string[] lines) =>
            (new DockerUserChain(lines).Exists, lines.Count(static l => l.StartsWith("-A", StringComparison.Ordinal)));
    }

    /// <summary>Replaces all chains with this prefix, and the jumps to them.</summary>
    /// <param name="chains">The desired chains. A chain must come after the chains that it jumps to.</param>
    /// <returns>A snapshot of the resulting chains to pass to <see cref="IsUnchanged"/>.</returns>
    /// <exception cref="ArgumentException">A chain name lacks the prefix or is too long.</exception>
    /// <exception cref="FirewallException">A rule was rejected. Its table and all subsequent tables were left unchanged.</exception>
    public string Apply(IReadOnlyList<IptablesChain> chains)
    {
        ArgumentNullException.ThrowIfNull(chains);
        if (chains.FirstOrDefault(c => !c.Name.StartsWith(_prefix, StringComparison.Ordinal) || c.Name.Length > MaxName) is { } problem)
        {
            throw new ArgumentException(
                $"'{problem.Name}' must start with {_prefix} and have at most {MaxName} characters",
                nameof(chains)
            );
        }

        Replace(chains);
        return GetState();
    }

    /// <summary>Checks that the chains are still as applied. Another process may have flushed them or removed the jumps to them.</summary>
    /// <param name="applied">The result of <see cref="Apply"/>.</param>
    /// <returns>False if the chains have changed and need to be reapplied.</returns>
    /// <exception cref="FirewallException">The rules could not be read.</exception>
    public bool IsUnchanged(string applied) => FormatOwn(Read()) == applied;

    /// <summary>Gets the current state of the chains.</summary>
    internal string GetState() => FormatOwn(Read());

    /// <summary>Removes all chains with this prefix, and the jumps to them.</summary>
    /// <exception cref="FirewallException">The chains could not be removed.</exception>
    public void Clear() => Replace([]);

    /// <summary>Like <see cref="Apply"/>, but does not read back the resulting state.</summary>
    /// <returns>The number of tables updated. Each table is updated atomically.</returns>
    internal int Replace(IReadOnlyList<IptablesChain> chains)
    {
        List<(string Table, string Line)> present = Read();
        string script = CreateScript(chains, present);
        int tables = Restore(script);

        // Our jump should now be behind the engine's. If so, this removes the calls that guarded the move.
        if (script.Contains(DockerUserChain.Call, StringComparison.Ordinal) && FindDockerUser(present).JumpIndex >= 0)
        {
            tables += Restore(CreateScript(chains, Read()));
        }

        return tables;
    }

    private int Restore(string script)
    {
        if (script.Length > 0)
        {
            FirewallTool.Run(_namespace, _tool + "-restore", ["--noflush", "--wait"], script);
        }

        return script.Split(Commit).Length - 1;
    }

    /// <summary>
    /// Builds the script that turns the existing rules into the desired ones, or an empty string if there is nothing to do.
    /// </summary>
    internal string CreateScript(IReadOnlyList<IptablesChain> chains, IReadOnlyList<(string Table, string Line)> present)
    {
        var script = new StringBuilder();
        DockerUserChain dockerUser = FindDockerUser(present);
        IEnumerable<string> tables = chains.Select(static c => c.Table).Concat(present.Where(IsOwn).Select(static p => p.Table));
        foreach (string table in tables.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal))
        {
            IptablesChain[] desired = [.. chains.Where(c => c.Table == table)];
            string[] lines = [.. present.Where(p => p.Table == table).Select(static p => p.Line)];
            string[] obsolete =
            [
                .. lines
                    .Where(static l => l.StartsWith(':'))
                    .Select(static l => l[1..].Split(' ')[0])
                    .Where(n => n.StartsWith(_prefix, StringComparison.Ordinal) && desired.All(w => w.Name != n)),
            ];
            script.Append(CultureInfo.InvariantCulture, $"*{table}\n");

            // Declaring a chain creates it, or flushes it if it already exists.
            foreach (string name in desired.Select(static w => w.Name).Concat(obsolete))
            {
                script.Append(CultureInfo.InvariantCulture, $":{name} - [0:0]\n");
            }

            IptablesChain[] hooked = [.. desired.Where(static w => w.JumpFrom.Length > 0)];
            IptablesChain[] kept = [.. hooked.Where(static w => w.KeepsPosition)];
            string[] jumps = [.. hooked.Where(static w => !w.KeepsPosition && !w.IsLast).Select(static w => w.Jump)];
            string[] lastJumps = [.. hooked.Where(static w => w.IsLast).Select(static w => w.Jump)];
            string[] allJumps = [.. lines.Where(IsJumpFromElsewhere).Select(static l => l[3..])];
            string[] existingJumps = [.. allJumps.Where(j => !lastJumps.Contains(j) && kept.All(w => w.Jump != j))];

            // These come first, because they refer to rules by position.
            foreach (IptablesChain chain in kept)
            {
                script.Append(PlaceJump(lines, chain, after: chain.FollowsDockerUser ? dockerUser.JumpIndex : -1));
            }

            // Each other jump must appear exactly once, at the top of its built-in chain. Leave the jumps alone if they already do.
            bool areInPlace =
                existingJumps.SequenceEqual(jumps) && jumps.All(j => AreFirst(lines, j[..j.IndexOf(' ', StringComparison.Ordinal)], jumps));
            foreach (string jump in areInPlace ? [] : existingJumps)
            {
                script.Append(CultureInfo.InvariantCulture, $"-D {jump}\n");
            }

            foreach (string jump in areInPlace ? [] : jumps.Reverse())
            {
                script.Append(CultureInfo.InvariantCulture, $"-I {jump}\n");
            }

            foreach (string jump in lastJumps.Where(j => !IsLast(lines, j)))
            {
                script.Append(string.Concat(allJumps.Where(j => j == jump).Select(static j => $"-D {j}\n")));
                script.Append(CultureInfo.InvariantCulture, $"-A {jump}\n");
            }

            foreach (IptablesChain chain in desired)
            {
                foreach (string rule in chain.FollowsDockerUser ? dockerUser.Guard(chain) : chain.Rules)
                {
                    script.Append(CultureInfo.InvariantCulture, $"-A {chain.Name} {rule}\n");
                }
            }

            foreach (string name in obsolete)
            {
                script.Append(CultureInfo.InvariantCulture, $"-X {name}\n");
            }

            script.Append(Commit);
        }

        return script.ToString();
    }

    // Leaves a jump alone if it appears once, anywhere behind the rule with the zero-based index "after".
    private static string PlaceJump(string[] lines, IptablesChain chain, int after)
    {
        string[] rules = [.. lines.Where(l => l.StartsWith($"-A {chain.JumpFrom} ", StringComparison.Ordinal))];
        int copies = rules.Count(r => r == "-A " + chain.Jump);
        if (copies == 1 && Array.IndexOf(rules, "-A " + chain.Jump) > after)
        {
            return "";
        }

        // Positions start at 1. Each deletion removes the first copy, so the last one remains.
        string insert = string.Create(
            CultureInfo.InvariantCulture,
            $"-I {chain.JumpFrom} {after + 2}{chain.Jump[chain.JumpFrom.Length..]}\n"
        );
        return insert + string.Concat(Enumerable.Repeat($"-D {chain.Jump}\n", copies));
    }

    private static DockerUserChain FindDockerUser(IEnumerable<(string Table, string Line)> present) =>
        new([.. present.Where(static p => p.Table == "filter").Select(static p => p.Line)]);

    private static string[]? TryRead(NetworkNamespace ns, string program)
    {
        try
        {
            return FirewallTool.TryRun(ns, program, [], "", out string text, out _) ? text.Split('\n') : null;
        }
        catch (FirewallException)
        {
            return null;
        }
    }

    private static bool AreFirst(string[] lines, string chain, string[] jumps)
    {
        string[] desired = [.. jumps.Where(j => j.StartsWith(chain + " ", StringComparison.Ordinal))];
        return lines
            .Where(l => l.StartsWith($"-A {chain} ", StringComparison.Ordinal))
            .Take(desired.Length)
            .Select(static l => l[3..])
            .SequenceEqual(desired);
    }

    // Clients with other prefixes may also append a jump to this chain. Their relative order doesn't matter.
    private bool IsLast(string[] lines, string jump)
    {
        string from = $"-A {jump[..jump.IndexOf(' ', StringComparison.Ordinal)]} ";
        string suffix = "-" + jump[(jump.LastIndexOf(_prefix, StringComparison.Ordinal) + _prefix.Length)..];
        return lines.Count(l => l == "-A " + jump) == 1
            && lines
                .Where(l => l.StartsWith(from, StringComparison.Ordinal))
                .SkipWhile(l => l != "-A " + jump)
                .All(l => l.EndsWith(suffix, StringComparison.Ordinal));
    }

    /// <summary>Checks whether other software has installed forwarding rules.</summary>
    internal bool HasOtherForwardRules() =>
        Read().Exists(l => l.Table == "filter" && l.Line.StartsWith("-A FORWARD ", StringComparison.Ordinal) && !IsOwn(l));

    /// <summary>Checks whether a chain with this name exists under any prefix.</summary>
    internal bool HasChainOfAnyOwner(string name) =>
        Read().Exists(l => l.Line.StartsWith(':') && l.Line.Split(' ')[0].EndsWith("-" + name, StringComparison.Ordinal));

    private bool IsJumpFromElsewhere(string line) =>
        line.StartsWith("-A ", StringComparison.Ordinal)
        && !line.StartsWith("-A " + _prefix, StringComparison.Ordinal)
        && line.Contains(" -j " + _prefix, StringComparison.Ordinal);

    private bool IsOwn((string Table, string Line) item) =>
        item.Line.StartsWith(":" + _prefix, StringComparison.Ordinal)
        || item.Line.StartsWith("-A " + _prefix, StringComparison.Ordinal)
        || IsJumpFromElsewhere(item.Line);

    // Calls to DOCKER-USER depend on other programs' rules, so the state only says when they are wrong.
    private string FormatOwn(List<(string Table, string Line)> present)
    {
        IEnumerable<string> lines = present
            .Where(p => IsOwn(p) && !p.Line.EndsWith(DockerUserChain.Call, StringComparison.Ordinal))
            .OrderBy(static p => p.Table, StringComparer.Ordinal)
            .Select(static p => $"{p.Table} {(p.Line[0] == ':' ? p.Line.Split(' ')[0] : p.Line)}");
        bool isInOrder = FindDockerUser(present).RunsOnceBefore(_prefix);
        return string.Join('\n', isInOrder ? lines : lines.Append("filter # DOCKER-USER is skipped or runs twice"));
    }

    private List<(string Table, string Line)> Read()
    {
        string table = "";
        var lines = new List<(string, string)>();
        foreach (string line in FirewallTool.Run(_namespace, _tool + "-save", []).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            if (line[0] == '*')
            {
                table = line[1..];
            }
            else if (line[0] is ':' or '-')
            {
                lines.Add((table, line.TrimEnd()));
            }
        }

        return lines;
    }
}

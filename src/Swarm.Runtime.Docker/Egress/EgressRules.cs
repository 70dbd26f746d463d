// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Docker.Egress;

/// <summary>Renders all of a node's egress policies as input for <c>iptables-restore --noflush</c>. Does no I/O.</summary>
/// <remarks>
/// Docker inserts ACCEPT rules at the top of the filter table, so the mangle table does the enforcing. It cannot REJECT, though. To fail
/// fast, the filter table runs the same checks first. No rule accepts a packet, so the host's own firewall still applies.
/// </remarks>
/// <param name="Prefix">See <see cref="EgressLink.GetPrefix"/>.</param>
/// <param name="Links">The node's links. If there are none, its rules are removed.</param>
/// <param name="Blocked">
/// The address ranges of nodes and other containers, or null if unknown, in which case the installed ranges are kept.
/// </param>
/// <param name="Resolvers">The host's DNS servers.</param>
internal sealed record EgressRules(
    string Prefix,
    IReadOnlyList<EgressLink> Links,
    IReadOnlyList<IPNetwork>? Blocked,
    IReadOnlyList<IPAddress> Resolvers
)
{
    private static readonly string[] Tables = ["mangle", "filter"];
    private static readonly string[] Chains = ["deny", "cluster", "internet", "check", "host", "source", "inbound", "outbound"];

    /// <summary>Gets this node's rules from the output of <c>iptables-save</c> or from a script, without the command.</summary>
    public IEnumerable<(string Table, string Rule)> FindNodeRules(string saved)
    {
        string table = "";
        foreach (string line in saved.Split('\n'))
        {
            if (line.StartsWith('*'))
            {
                table = line[1..];
            }
            else if (line is ['-', 'A' or 'I', ..] && line.Contains(Prefix + "-", StringComparison.Ordinal))
            {
                yield return (table, line[3..]);
            }
        }
    }

    /// <summary>Creates a script that replaces this node's rules, atomically in each table.</summary>
    public string CreateScript(bool isIPv6, string saved)
    {
        List<string> script = [];
        foreach (string table in Tables)
        {
            string[] installed = [.. FindNodeRules(saved).Where(r => r.Table == table).Select(static r => r.Rule)];
            script.Add($"*{table}");
            script.AddRange(Chains.Select(chain => $":{Prefix}-{chain} - [0:0]"));
            script.AddRange(installed.Where(r => !r.StartsWith(Prefix, StringComparison.Ordinal)).Select(static jump => $"-D {jump}"));
            if (Links.Count == 0)
            {
                script.AddRange(Chains.Select(chain => $"-X {Prefix}-{chain}"));
            }
            else
            {
                script.AddRange(BlockCluster(isIPv6, installed));
                script.AddRange(CheckDestinations(isIPv6));
                script.AddRange(table == "mangle" ? Enforce(isIPv6) : FailFast());
            }

            script.Add("COMMIT\n");
        }

        return string.Join('\n', script);
    }

    private static bool IsIPv6(IPAddress address) => address.AddressFamily == AddressFamily.InterNetworkV6;

    private static IEnumerable<IPNetwork> InFamily(IEnumerable<IPNetwork> ranges, bool isIPv6) =>
        ranges.Where(range => IsIPv6(range.BaseAddress) == isIPv6);

    private static string[] Match(EgressRange range)
    {
        string addresses = $"-m conntrack --ctorigdst {range.Network}";
        return range.Port is { } port
            ? [$"-p tcp {addresses} --ctorigdstport {port}", $"-p udp {addresses} --ctorigdstport {port}"]
            : [addresses];
    }

    private static string[] NeighborDiscovery(bool isIPv6) =>
        isIPv6 ? ["-p ipv6-icmp --icmpv6-type 135", "-p ipv6-icmp --icmpv6-type 136"] : [];

    private IEnumerable<string> BlockCluster(bool isIPv6, string[] installed)
    {
        string chain = $"{Prefix}-cluster";
        if (Blocked is null)
        {
            return installed
                .Where(rule => rule.StartsWith(chain, StringComparison.Ordinal))
                .Select(static rule => $"-A {rule}")
                .DefaultIfEmpty($"-A {chain} -g {Prefix}-deny");
        }

        // The final rule distinguishes an empty list from a flushed chain.
        return InFamily(Blocked, isIPv6).Select(range => $"-A {chain} -d {range} -g {Prefix}-deny").Append($"-A {chain} -j RETURN");
    }

    private IEnumerable<string> CheckDestinations(bool isIPv6)
    {
        foreach (IPAddress resolver in Resolvers.Where(r => IsIPv6(r) == isIPv6))
        {
            yield return $"-A {Prefix}-internet -p udp -m conntrack --ctorigdst {resolver} --ctorigdstport 53 -j RETURN";
            yield return $"-A {Prefix}-internet -p tcp -m conntrack --ctorigdst {resolver} --ctorigdstport 53 -j RETURN";
        }

        yield return $"-A {Prefix}-internet -m addrtype --dst-type LOCAL -g {Prefix}-deny";
        yield return $"-A {Prefix}-internet -m addrtype --dst-type {(isIPv6 ? "ANYCAST" : "BROADCAST")} -g {Prefix}-deny";
        yield return $"-A {Prefix}-internet -m conntrack --ctstate DNAT -g {Prefix}-deny";
        foreach (IPNetwork range in InFamily(IpRanges.NonPublic, isIPv6))
        {
            yield return $"-A {Prefix}-internet -d {range} -g {Prefix}-deny";
        }

        yield return $"-A {Prefix}-internet -g {Prefix}-cluster";

        // Rejecting a stray segment would reset an allowed connection. Replies can only go to the host, which connects for port forwarding.
        yield return $"-A {Prefix}-check -m conntrack --ctstate INVALID -j DROP";
        yield return $"-A {Prefix}-check -m conntrack --ctstate ESTABLISHED --ctdir REPLY -j RETURN";
        foreach (EgressLink link in Links)
        {
            foreach (string match in link.Policy.Ranges.Where(range => IsIPv6(range.Network.BaseAddress) == isIPv6).SelectMany(Match))
            {
                yield return $"-A {Prefix}-check -s {link.GetContainer(isIPv6)} {match} -j RETURN";
            }

            if (link.Policy.AllowsInternet)
            {
                yield return $"-A {Prefix}-check -s {link.GetContainer(isIPv6)} -g {Prefix}-internet";
            }
        }

        yield return $"-A {Prefix}-check -g {Prefix}-deny";
        foreach (string match in NeighborDiscovery(isIPv6))
        {
            yield return $"-A {Prefix}-host {match} -j RETURN";
        }
    }

    private IEnumerable<string> Enforce(bool isIPv6)
    {
        yield return $"-A {Prefix}-deny -j DROP";

        // The checks identify a container by its address, so it must not be able to use another one.
        foreach (EgressLink link in Links)
        {
            yield return $"-A {Prefix}-source -i {link.GetBridge(Prefix)} -s {link.GetContainer(isIPv6)} -j RETURN";
            yield return $"-A {Prefix}-outbound -s {link.GetContainer(isIPv6)} -g {Prefix}-check";
        }

        foreach (string match in NeighborDiscovery(isIPv6))
        {
            yield return $"-A {Prefix}-source -s fe80::/10 {match} -j RETURN";
        }

        yield return $"-A {Prefix}-source -j DROP";
        yield return $"-A {Prefix}-inbound -m conntrack ! --ctstate ESTABLISHED,RELATED -j DROP";

        // For packets to the host, mangle runs first. A SYN continues so that it can be rejected, but its handshake could never complete.
        yield return $"-A {Prefix}-host -p tcp --syn -j RETURN";
        yield return $"-A {Prefix}-host -g {Prefix}-check";
        yield return $"-I PREROUTING -i {Prefix}+ -j {Prefix}-source";
        yield return $"-I INPUT -i {Prefix}+ -j {Prefix}-host";
        yield return $"-I FORWARD -o {Prefix}+ -j {Prefix}-inbound";
        yield return $"-I POSTROUTING -j {Prefix}-outbound";
    }

    private IEnumerable<string> FailFast()
    {
        yield return $"-A {Prefix}-deny -p tcp -j REJECT --reject-with tcp-reset";
        yield return $"-A {Prefix}-deny -j REJECT";
        yield return $"-A {Prefix}-host -g {Prefix}-check";
        yield return $"-I INPUT -i {Prefix}+ -j {Prefix}-host";
        yield return $"-I FORWARD -i {Prefix}+ -j {Prefix}-check";
    }
}

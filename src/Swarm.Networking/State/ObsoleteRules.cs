// SPDX-License-Identifier: Apache-2.0
using Swarm.Networking.Firewall;
using Swarm.Networking.Netlink;

namespace Swarm.Networking.State;

/// <summary>
/// Removes rules that a previous run created with a different firewall tool, which would otherwise keep redirecting packets. The choice of
/// tool can change when one is installed or uninstalled.
/// </summary>
internal static class ObsoleteRules
{
    // NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_…, and NFTA_TABLE_NAME from linux/netfilter/nf_tables.h
    private const ushort GetTable = 0xa01;
    private const ushort NewTable = 0xa00;
    private const ushort TableName = 1;

    /// <summary>Removes obsolete rules from a network namespace, running only the tools that may have something to clean up.</summary>
    /// <param name="owner">The name of the nftables table.</param>
    /// <param name="prefix">The prefix of the iptables chains.</param>
    /// <param name="used">The iptables backend in use, or null for nftables.</param>
    public static void Remove(NetworkNamespace ns, string owner, string prefix, IptablesBackend? used)
    {
        (HashSet<string> tables, bool hasLegacy) = ns.Run(static () => (Tables(), HasLegacy()));
        if (used is not null && tables.Contains(owner))
        {
            Try(() =>
                Array.ForEach((NftFamily[])[NftFamily.IPv4, NftFamily.IPv6], f => new NftClient(ns).Remove(new NftTable(f, owner, [])))
            );
        }

        foreach (IptablesBackend other in (IptablesBackend[])[IptablesBackend.Legacy, IptablesBackend.Nft])
        {
            if (other != used && (other == IptablesBackend.Legacy ? hasLegacy : tables.Overlaps(["filter", "nat", "mangle"])))
            {
                Try(() => new IptablesClient(ns, prefix, other).Clear());
                Try(() => new IptablesClient(ns, prefix, other, isIPv6: true).Clear());
            }
        }
    }

    // Best effort, since the tool may no longer be installed.
    private static void Try(Action work)
    {
        try
        {
            work();
        }
        catch (FirewallException) { }
    }

    private static bool HasLegacy() =>
        ((string[])["ip_tables_names", "ip6_tables_names"])
            .Select(static n => "/proc/thread-self/net/" + n)
            .Any(static f => File.Exists(f) && File.ReadAllText(f).Length > 0);

    private static HashSet<string> Tables()
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        try
        {
            using var socket = new NetlinkSocket(NetlinkProtocol.Netfilter);
            var request = new NetlinkBatch();
            request.Begin(GetTable, NetlinkFlags.Dump).Header(0).End();
            socket.Read(request, "list the nftables tables", names, static (in message, names) =>
            {
                if (message.Type == NewTable)
                {
                    message.Read<int>(out NetlinkAttributes attributes);
                    foreach (NetlinkAttribute attribute in attributes)
                    {
                        if (attribute.Type == TableName)
                        {
                            names.Add(attribute.Text);
                        }
                    }
                }
            });
        }
        catch (NetlinkException)
        {
            // The kernel does not support nftables.
        }

        return names;
    }
}

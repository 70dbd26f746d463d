// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Tracks whether we enabled IP forwarding on the host. If so, forwarding is restricted to the owner's networks and disabled when the last
/// one is removed. If it was already on, other software is assumed to need it and it stays unrestricted. Not thread-safe.
/// </summary>
internal sealed class IpForwardSetting(ManagedNamespaces namespaces)
{
    // Indexed by family (IPv4, IPv6). Null until determined.
    private readonly bool?[] _isOurs = [null, null];
    private readonly bool[] _wasNeeded = [false, false];

    /// <summary>Gets the sysctl path that controls forwarding.</summary>
    public static string PathOf(bool isIPv6) => isIPv6 ? "net/ipv6/conf/all/forwarding" : "net/ipv4/ip_forward";

    /// <summary>Determines who enabled forwarding, if not yet known. Call this before changing any rules or sysctls.</summary>
    /// <returns>Whether forwarding should be restricted to these networks, per address family.</returns>
    public (bool IPv4, bool IPv6) Check(HostNetworks desired) => (IsOurs(desired, isIPv6: false), IsOurs(desired, isIPv6: true));

    /// <summary>
    /// Disables forwarding if we enabled it and no network still needs it, unless other software has since added forwarding rules and so
    /// depends on it.
    /// </summary>
    /// <param name="failures">Receives errors.</param>
    /// <returns>The changed settings.</returns>
    public IReadOnlyList<SettingEntry> Release(HostNetworks desired, ICollection<Exception> failures)
    {
        var changes = new List<SettingEntry>();
        foreach (bool isIPv6 in (ReadOnlySpan<bool>)[false, true])
        {
            if (IsNeeded(desired, isIPv6) || _isOurs[isIPv6 ? 1 : 0] != true)
            {
                continue;
            }

            try
            {
                using ManagedNamespace host = namespaces.OpenExisting("", desired.Owner);
                if (!host.Kernel.Rules.HasOtherForwardRules(isIPv6))
                {
                    var setting = new SettingEntry(PathOf(isIPv6), "0");
                    namespaces.Host.Run(() => NamespaceSettings.Write(setting, isHost: true));
                    changes.Add(setting);
                }

                _isOurs[isIPv6 ? 1 : 0] = false;
            }
            catch (IOException e)
            {
                failures.Add(e);
            }
        }

        return changes;
    }

    private static bool IsNeeded(HostNetworks desired, bool isIPv6) =>
        desired.Networks.Any(n =>
            n.IsLinkedToHost && n.BalancerAddresses.Any(a => a.AddressFamily == AddressFamily.InterNetworkV6 == isIPv6)
        );

    private bool IsOurs(HostNetworks desired, bool isIPv6)
    {
        ref bool? isOurs = ref _isOurs[isIPv6 ? 1 : 0];
        bool isNeeded = IsNeeded(desired, isIPv6);
        bool isFirst = isNeeded && !_wasNeeded[isIPv6 ? 1 : 0];
        _wasNeeded[isIPv6 ? 1 : 0] = isNeeded;
        if (isOurs is null || (isOurs == false && isFirst))
        {
            // If a previous run or another owner enabled forwarding, its restricting rule will still be there.
            isOurs = IsEnabled(isIPv6) ? HasRule(desired.Owner, isIPv6) : isNeeded;
        }

        return isOurs == true;
    }

    private bool IsEnabled(bool isIPv6) =>
        namespaces.Host.Run(() => NamespaceSettings.Read(new SettingEntry(PathOf(isIPv6), "1"))) is { Value: "1" };

    private bool HasRule(string owner, bool isIPv6)
    {
        using ManagedNamespace host = namespaces.OpenExisting("", owner);
        try
        {
            return host.Kernel.Rules.IsForwardingRestricted(isIPv6);
        }
        catch (IOException)
        {
            // The firewall tool is failing. The error will be reported when the rules are applied.
            return false;
        }
    }
}

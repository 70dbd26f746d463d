// SPDX-License-Identifier: Apache-2.0
using System.Net.Sockets;
using Swarm.Networking.State;

namespace Swarm.Networking.Overlays;

/// <summary>
/// Finds out whether this program enabled forwarding on the host. Then the host forwards only packets of the owner's networks, and forwarding
/// ends with the last network. If forwarding was enabled before, other programs need it, and their packets are not restricted. Not
/// thread-safe.
/// </summary>
internal sealed class IpForwardSetting(ManagedNamespaces namespaces)
{
    // For IPv4 and IPv6. Null: not known yet.
    private readonly bool?[] _isOurs = [null, null];
    private readonly bool[] _wasNeeded = [false, false];

    /// <summary>Gets the path of the setting that enables forwarding.</summary>
    public static string PathOf(bool isIPv6) => isIPv6 ? "net/ipv6/conf/all/forwarding" : "net/ipv4/ip_forward";

    /// <summary>Reads the state of the host, if it is not known yet. Call this before the rules and settings are changed.</summary>
    /// <returns>For IPv4 and IPv6: whether the host forwards only packets of these networks.</returns>
    public (bool IPv4, bool IPv6) Check(HostNetworks desired) => (IsOurs(desired, isIPv6: false), IsOurs(desired, isIPv6: true));

    /// <summary>
    /// Disables forwarding if this program enabled it and no network needs it now. If another program has rules for forwarded packets, it
    /// started later and needs forwarding, so forwarding stays enabled.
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
            // An earlier run of the program or another owner may have enabled forwarding. Then its rule still exists.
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
            // The tool does not work. The change of the rules reports the error.
            return false;
        }
    }
}

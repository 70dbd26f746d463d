// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Networking.State;

/// <summary>Reads and writes settings in <c>/proc/sys</c>, for the network namespace of the calling thread.</summary>
internal static class NamespaceSettings
{
    private const string Folder = "/proc/sys/";
    private const string ForwardingV6 = "net/ipv6/conf/all/forwarding";

    /// <summary>Reads a setting.</summary>
    /// <returns>
    /// The current setting. The desired setting if the current value is acceptable. Null if the kernel does not have the setting, although
    /// it is required.
    /// </returns>
    public static SettingEntry? Read(SettingEntry desired)
    {
        string path = Folder + desired.Path;
        if (!File.Exists(path))
        {
            return desired.IsOptional ? desired : null;
        }

        string value = File.ReadAllText(path).Trim();
        bool meetsMinimum =
            desired.IsMinimum
            && long.TryParse(value, out long current)
            && current >= long.Parse(desired.Value, CultureInfo.InvariantCulture);
        return meetsMinimum ? desired : desired with { Value = value };
    }

    /// <summary>Writes a setting.</summary>
    /// <param name="isHost">Whether this is the host's namespace, where other connections must continue to work.</param>
    public static void Write(SettingEntry setting, bool isHost)
    {
        if (isHost && setting.Path == ForwardingV6)
        {
            KeepRouterAdvertisements();
        }

        File.WriteAllText(Folder + setting.Path, setting.Value);
    }

    // When IPv6 forwarding is enabled, the kernel ignores router advertisements and loses its default route. The value 2 for accept_ra
    // prevents this (ip-sysctl.rst).
    private static void KeepRouterAdvertisements()
    {
        foreach (string link in Directory.EnumerateDirectories(Folder + "net/ipv6/conf"))
        {
            string setting = Path.Combine(link, "accept_ra");
            if (File.Exists(setting) && File.ReadAllText(setting).Trim() == "1")
            {
                File.WriteAllText(setting, "2");
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;

namespace Swarm.Networking.State;

/// <summary>Reads and writes sysctls (<c>/proc/sys</c>) in the calling thread's network namespace.</summary>
internal static class NamespaceSettings
{
    private const string Folder = "/proc/sys/";
    private const string ForwardingV6 = "net/ipv6/conf/all/forwarding";

    /// <summary>Reads a setting.</summary>
    /// <returns>
    /// The desired setting if the current value satisfies it, the current setting if not, or null if a required sysctl is missing.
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
    /// <param name="isHost">Whether this is the host namespace, whose existing connectivity must be preserved.</param>
    public static void Write(SettingEntry setting, bool isHost)
    {
        if (isHost && setting.Path == ForwardingV6)
        {
            KeepRouterAdvertisements();
        }

        File.WriteAllText(Folder + setting.Path, setting.Value);
    }

    // With IPv6 forwarding on, the kernel ignores router advertisements and loses its default route unless accept_ra is 2 (ip-sysctl.rst).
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

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Builds the <c>network inspect</c> output.</summary>
internal static class NetworkFields
{
    /// <summary>Gets the fields to display for a network.</summary>
    /// <param name="users">The objects that use the network.</param>
    public static FieldList Of(Network network, NetworkUsers users)
    {
        NetworkSpec spec = network.Spec ?? new NetworkSpec();
        var fields = new FieldList();
        fields.Add("ID", network.Id);
        fields.Add("Name", spec.Annotations?.Name ?? "");
        fields.AddHeading("Spec:");
        fields.Add("  IPv6Enabled", HasIpv6(spec) ? "true" : "false");
        fields.Add("  Internal", spec.Internal ? "true" : "false");
        fields.Add("  Attachable", spec.Attachable ? "true" : "false");
        fields.AddIfSet("  Ingress", network.IsIngress() ? "true" : "");
        fields.AddLabels("  Labels:", "    ", spec.Annotations?.Labels);
        if ((network.DriverState ?? spec.DriverConfig) is { } driver)
        {
            fields.AddHeading("Driver:");
            fields.Add("  Name", driver.Name);
            if (driver.Options.Count > 0)
            {
                fields.AddHeading("  Options:");
                foreach ((string key, string value) in driver.Options.OrderBy(static o => o.Key, StringComparer.Ordinal))
                {
                    fields.AddLine($"    {key} = {value}");
                }
            }
        }

        if ((network.Ipam ?? spec.Ipam) is { } ipam)
        {
            Addresses(fields, ipam, users);
        }

        fields.AddIfSet("VXLAN ID", network.GetVxlanId() is > 0 and var id ? id.ToString(CultureInfo.InvariantCulture) : "");
        fields.AddIfSet("Services", string.Join(", ", users.Services));
        fields.AddIfSet("Tasks", users.Tasks > 0 ? users.Tasks.ToString(CultureInfo.InvariantCulture) : "");
        fields.AddIfSet("Containers", string.Join(", ", users.Containers));
        return fields;
    }

    // IPv6-only networks don't set Ipv6Enabled, so check the subnets too.
    private static bool HasIpv6(NetworkSpec spec) =>
        spec.Ipv6Enabled || spec.Ipam?.Configs.Any(static c => c.Family == IPAMConfig.Types.AddressFamily.Ipv6) == true;

    private static void Addresses(FieldList fields, IPAMOptions ipam, NetworkUsers users)
    {
        fields.AddHeading("IPAM:");
        if (ipam.Driver is { } driver)
        {
            fields.AddHeading("  Driver:");
            fields.Add("    Name", driver.Name);
        }

        foreach (IPAMConfig config in ipam.Configs)
        {
            fields.AddHeading("  IPAM Config:");
            fields.Add("    Family", Wire.Name(config.Family));
            fields.AddIfSet("    Subnet", config.Subnet);
            fields.AddIfSet("    Range", config.Range);
            fields.AddIfSet("    Gateway", config.Gateway);
            fields.AddLabels("    Reserved:", "      ", config.Reserved);
            if (IPNetwork.TryParse(config.Subnet, out IPNetwork subnet))
            {
                fields.Add("    Used", users.CountAddresses(subnet));
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Net;

namespace Swarm.Networking.Agent.Gossip;

/// <summary>Parses addresses with a prefix length, for example <c>10.0.1.4/24</c>.</summary>
internal static class IPNetworkAddress
{
    public static bool TryParse(string text, [NotNullWhen(true)] out IPAddress? address, out int prefixLength)
    {
        (address, prefixLength) = (null, 0);
        string[] parts = text.Split('/');
        return parts.Length == 2 && IPAddress.TryParse(parts[0], out address)
            && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out prefixLength);
    }
}

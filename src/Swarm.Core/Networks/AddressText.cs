// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;

namespace Swarm.Core.Internal;

/// <summary>Tells the IP addresses that Docker's clients can decode from the many other forms that .NET accepts. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class AddressText
{
    /// <summary>Checks for an address without a port or brackets, whose IPv4 part is four decimal numbers without leading zeros.</summary>
    public static bool IsPlain(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        if (!IPAddress.TryParse(text, out IPAddress? address) || text.StartsWith('[') || text.EndsWith('%'))
        {
            return false;
        }

        return text.Contains(':', StringComparison.Ordinal) || text == address.ToString();
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>Parses the networks of a service, and the addresses of networks. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NetworkText
{
    /// <summary>Parses networks with their options.</summary>
    /// <param name="text">
    /// The name or id of a network, or several of them, for example <c>back,alias=db,front</c>. The fields <c>alias</c> and
    /// <c>driver-opt</c> belong to the network before them. Docker writes <c>name=back,alias=db</c>.
    /// </param>
    /// <returns>The networks.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.NetworkForm"/>: the text has another format.</exception>
    public static IReadOnlyList<NetworkAttachmentConfig> Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var networks = new List<NetworkAttachmentConfig>();
        foreach (string field in text.Split(','))
        {
            bool isName = !field.Contains('=', StringComparison.Ordinal);
            (string key, string value) = isName ? new("name", field) : SpecText.ParsePair(field);
            TextRules.NetworkForm.Require(value.Length > 0 && (key == "name" || networks.Count > 0));
            switch (key)
            {
                case "name":
                    networks.Add(new NetworkAttachmentConfig { Target = value });
                    break;
                case "alias":
                    networks[^1].Aliases.Add(value);
                    break;
                case "driver-opt":
                    (string option, string setting) = SpecText.ParsePair(value);
                    networks[^1].DriverAttachmentOpts[option] = setting;
                    break;
                default:
                    throw TextRules.NetworkForm.Rejection();
            }
        }

        return networks;
    }

    /// <summary>Parses a range of addresses.</summary>
    /// <param name="text">An address and the prefix length. <c>10.5.0.7/24</c> has the same result as <c>10.5.0.0/24</c>.</param>
    /// <returns>The range.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Subnet"/>: the text has another format.</exception>
    public static IPNetwork ParseSubnet(string text)
    {
        TextRules.Subnet.Require(IPNetwork.TryParse(text, out IPNetwork subnet));
        return subnet;
    }

    /// <summary>Parses an IP address.</summary>
    /// <param name="text">The text, for example <c>10.5.0.1</c>.</param>
    /// <returns>The address.</returns>
    /// <exception cref="SwarmException"><see cref="TextRules.Address"/>: the text is not an address.</exception>
    public static IPAddress ParseAddress(string text)
    {
        TextRules.Address.Require(IPAddress.TryParse(text, out IPAddress? address));
        return address!;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api;

namespace Swarm.Core;

/// <summary>
/// More options of a published port. SwarmKit's API has no fields for them, so a label of the service contains them. Managers that do not
/// know the label keep it. Immutable and thread-safe.
/// </summary>
public sealed record PublishOptions
{
    /// <summary>Gets whether a node forwards connections only to its own tasks. Default: false.</summary>
    public bool IsLocal { get; init; }

    /// <summary>The first part of the labels. The target port and the protocol follow, for example <c>80-tcp</c>.</summary>
    internal const string LabelPrefix = "swarm.ext.v1.publish.";

    private const string Local = "local";
    private const string Address = "address=";
    private const string Translated = "keep-address=false";

    /// <summary>
    /// Gets the address of the host on which the port is published. Default: null, which means all addresses. 0.0.0.0 and :: become null.
    /// </summary>
    public IPAddress? HostAddress
    {
        get;
        init => field = WithoutAny(value);
    }

    /// <summary>
    /// Gets whether tasks see the addresses of the clients, where the nodes support this. If it is false, tasks see an address of the network
    /// for published ports. Default: true.
    /// </summary>
    public bool KeepsAddress { get; init; } = true;

    /// <summary>Gets the name of the label for a port. All publications of the same target port share their options.</summary>
    /// <returns>The name.</returns>
    internal static string LabelOf(PortConfig port) =>
        string.Create(CultureInfo.InvariantCulture, $"{LabelPrefix}{port.TargetPort}-{port.Protocol.ToString().ToLowerInvariant()}");

    /// <summary>Gets the options of a port.</summary>
    /// <param name="service">The annotations of the service, or null.</param>
    /// <returns>The options. The defaults if the label is missing or invalid.</returns>
    public static PublishOptions Get(Annotations? service, PortConfig port) =>
        service is not null && service.Labels.TryGetValue(LabelOf(port), out string? text)
            ? TryParse(text) ?? new PublishOptions()
            : new PublishOptions();

    /// <summary>Parses the value of a label: <c>local</c>, <c>address=IP</c> and <c>keep-address=false</c>, separated by commas.</summary>
    /// <param name="text">The value.</param>
    /// <returns>The options. Null if the value is invalid.</returns>
    internal static PublishOptions? TryParse(string text)
    {
        var options = new PublishOptions();
        foreach (string part in text.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            if (part == Local)
            {
                options = options with { IsLocal = true };
            }
            else if (part is Translated or "keep-address=true")
            {
                options = options with { KeepsAddress = part != Translated };
            }
            else if (
                part.StartsWith(Address, StringComparison.Ordinal) && IPAddress.TryParse(part[Address.Length..], out IPAddress? address)
            )
            {
                options = options with { HostAddress = address };
            }
            else
            {
                return null;
            }
        }

        return options;
    }

    /// <summary>Creates the value of the label.</summary>
    /// <returns>The value. Empty for the defaults, which need no label.</returns>
    public override string ToString() =>
        string.Join(
            ',',
            ((string[])[IsLocal ? Local : "", HostAddress is null ? "" : Address + HostAddress, KeepsAddress ? "" : Translated]).Where(
                static p => p.Length > 0
            )
        );

    private static IPAddress? WithoutAny(IPAddress? address) =>
        address is null || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any) ? null : address;
}

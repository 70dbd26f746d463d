// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net;
using Swarm.Api;

namespace Swarm.Core;

/// <summary>
/// Additional options for a published port. SwarmKit's API has no fields for them, so they are stored in a service label, which managers
/// preserve even if they do not recognize it. Immutable and thread-safe.
/// </summary>
public sealed record PublishOptions
{
    /// <summary>Gets whether each node forwards connections only to its local tasks. The default is false.</summary>
    public bool IsLocal { get; init; }

    /// <summary>The label prefix, which is followed by the target port and protocol, as in <c>80-tcp</c>.</summary>
    internal const string LabelPrefix = "swarm.ext.v1.publish.";

    private const string Local = "local";
    private const string Address = "address=";
    private const string Translated = "keep-address=false";

    /// <summary>
    /// Gets the host address to publish the port on, or null (the default) for all addresses. <c>0.0.0.0</c> and <c>::</c> are normalized
    /// to null.
    /// </summary>
    public IPAddress? HostAddress
    {
        get;
        init => field = WithoutAny(value);
    }

    /// <summary>
    /// Gets whether client IP addresses are preserved on nodes that support it. When false, tasks see an ingress network address instead.
    /// The default is true.
    /// </summary>
    public bool PreserveClientAddress { get; init; } = true;

    /// <summary>Gets the label name for a port. Mappings to the same target port share their options.</summary>
    /// <returns>The name.</returns>
    internal static string LabelOf(PortConfig port) =>
        string.Create(CultureInfo.InvariantCulture, $"{LabelPrefix}{port.TargetPort}-{port.Protocol.ToString().ToLowerInvariant()}");

    /// <summary>Gets the options for a port.</summary>
    /// <param name="service">The service's annotations, or null.</param>
    /// <returns>The options, or the defaults if the label is missing or invalid.</returns>
    public static PublishOptions Get(Annotations? service, PortConfig port) =>
        service is not null && service.Labels.TryGetValue(LabelOf(port), out string? text)
            ? TryParse(text) ?? new PublishOptions()
            : new PublishOptions();

    /// <summary>
    /// Parses a comma-separated label value that may contain <c>local</c>, <c>address=IP</c> and <c>keep-address=false</c>.
    /// </summary>
    /// <param name="text">The label value.</param>
    /// <returns>The options, or null if the value is invalid.</returns>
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
                options = options with { PreserveClientAddress = part != Translated };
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

    /// <summary>Formats the options as a label value.</summary>
    /// <returns>The label value, or an empty string for the defaults, which need no label.</returns>
    public override string ToString() =>
        string.Join(
            ',',
            (
                (string[])[IsLocal ? Local : "", HostAddress is null ? "" : Address + HostAddress, PreserveClientAddress ? "" : Translated]
            ).Where(static p => p.Length > 0)
        );

    private static IPAddress? WithoutAny(IPAddress? address) =>
        address is null || address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any) ? null : address;
}

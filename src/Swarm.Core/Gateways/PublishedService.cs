// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Describes how a gateway publishes a service. Immutable; equal instances produce the same routes.</summary>
/// <param name="Id">The service ID.</param>
/// <param name="Name">The service name.</param>
/// <param name="Hosts">A comma-separated list of lowercase, Punycode-encoded host names, or empty to match any host.</param>
/// <param name="Path">The path prefix, or empty to match any path.</param>
/// <param name="Port">The port name or number, or null for the default.</param>
/// <param name="Protocol">The protocol used to reach the tasks, or null for the default.</param>
/// <param name="StripsPath">Whether the <see cref="Path"/> prefix is removed before forwarding.</param>
/// <param name="IsSticky">Whether cookie-based session affinity is enabled.</param>
/// <param name="Certificate">The value of <see cref="GatewayLabels.Certificate"/>, or null for the default.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed partial record PublishedService(
    string Id,
    string Name,
    string Hosts,
    string Path,
    string? Port = null,
    string? Protocol = null,
    bool StripsPath = false,
    bool IsSticky = false,
    string? Certificate = null
)
{
    private static readonly string[] PrivateDomains =
    [
        ".example",
        ".example.com",
        ".example.net",
        ".example.org",
        ".test",
        ".invalid",
        ".localhost",
        ".local",
        ".internal",
        ".lan",
        ".arpa",
    ];

    /// <summary>Gets the comma-separated subset of <see cref="Hosts"/> that redirects to the first host name.</summary>
    public string RedirectedHosts { get; init; } = "";

    /// <summary>Gets the value of <see cref="GatewayLabels.Timeout"/>, or null for no timeout.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Gets the value of <see cref="GatewayLabels.MaxBody"/> in bytes, or null for no limit.</summary>
    public long? MaxBody { get; init; }

    /// <summary>Checks whether a host name is reserved for private use or for examples, so that no public CA certifies it.</summary>
    public static bool IsPrivateName(string host) =>
        !host.Contains('.', StringComparison.Ordinal)
        || PrivateDomains.Any(d => $".{host}".EndsWith(d, StringComparison.OrdinalIgnoreCase));

    /// <summary>Gets the distinct host names. An empty sequence matches any host.</summary>
    public IEnumerable<string> GetHosts() => Hosts.Split(',', StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.Ordinal);
}

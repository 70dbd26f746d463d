// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>How a gateway publishes a service. Two equal values lead to the same routes. Immutable.</summary>
/// <param name="Id">The id of the service.</param>
/// <param name="Name">The name of the service.</param>
/// <param name="Hosts">The host names in lower case and Punycode, separated by commas. Empty for all host names.</param>
/// <param name="Path">The first segments of the path. Empty for all paths.</param>
/// <param name="Port">The name or number of the port. Null for the default.</param>
/// <param name="Protocol">The protocol of the tasks. Null for the default.</param>
/// <param name="StripsPath">Whether tasks receive the path without <see cref="Path"/>.</param>
/// <param name="IsSticky">Whether a cookie selects the task.</param>
/// <param name="Certificate">The value of <see cref="GatewayLabels.Certificate"/>. Null for the default.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record PublishedService(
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
    /// <summary>Gets the names in <see cref="Hosts"/> that only redirect to the first name, separated by commas.</summary>
    public string RedirectedHosts { get; init; } = "";

    /// <summary>Gets the value of <see cref="GatewayLabels.Timeout"/>. Null for no timeout.</summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>Gets the value of <see cref="GatewayLabels.MaxBody"/> in bytes. Null for no limit.</summary>
    public long? MaxBody { get; init; }

    /// <summary>Gets each host name once. Empty for all host names.</summary>
    public IEnumerable<string> GetHosts() => Hosts.Split(',', StringSplitOptions.RemoveEmptyEntries).Distinct(StringComparer.Ordinal);
}

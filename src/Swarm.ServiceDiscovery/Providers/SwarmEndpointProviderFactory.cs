// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Jobs.Internal;

namespace Swarm.ServiceDiscovery.Providers;

/// <summary>Exposes cluster services to Microsoft.Extensions.ServiceDiscovery.</summary>
internal sealed class SwarmEndpointProviderFactory(ISwarmEndpoints endpoints, IOptions<ServiceDiscoveryOptions> options)
    : IServiceEndpointProviderFactory
{
    private const string LocalHost = "localhost";

    // Service names cannot contain dots, so requests to external hosts never wait for the cluster.
    public static bool CanBeService(string name) =>
        ObjectNaming.IsServiceName(name) && !name.Equals(LocalHost, StringComparison.OrdinalIgnoreCase);

    public bool TryCreateProvider(ServiceEndpointQuery query, [NotNullWhen(true)] out IServiceEndpointProvider? provider)
    {
        ArgumentNullException.ThrowIfNull(query);

        if (query.ServiceName == KeyAddress.Host)
        {
            provider = new KeyAddressProvider();
            return true;
        }

        bool isName = CanBeService(query.ServiceName);
        provider = isName ? new SwarmEndpointProvider(endpoints, CreateQuery(query), query.IncludedSchemes.Count > 1) : null;
        return isName;
    }

    private EndpointQuery CreateQuery(ServiceEndpointQuery query) =>
        new(query.ServiceName, query.EndpointName ?? ReadPort(query.ToString() ?? ""))
        {
            Schemes = options.Value.ApplyAllowedSchemes(query.IncludedSchemes),
        };

    // Accepts a URI such as https+http://web:8080, or just web:8080.
    private static string? ReadPort(string text)
    {
        string uri = text.Contains("://", StringComparison.Ordinal) ? text : "any://" + text;
        return Uri.TryCreate(uri, UriKind.Absolute, out Uri? parsed) && parsed is { IsDefaultPort: false, Port: > 0 }
            ? parsed.Port.ToString(CultureInfo.InvariantCulture)
            : null;
    }
}

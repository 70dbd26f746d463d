// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.Sockets;
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>The Aspire resources that are deployed as cluster services, with their endpoints. Immutable.</summary>
internal sealed class ApplicationServices
{
    // Keyed by name, because a resource can be replaced by another of the same name while references still point to the original.
    private readonly Dictionary<string, IReadOnlyList<ServiceEndpoint>> _endpoints;

    /// <summary>Collects the resources that target the environment.</summary>
    public ApplicationServices(SwarmEnvironmentResource environment, DistributedApplicationModel model)
    {
        Resources = [.. model.GetComputeResources().Where(environment.IsTargetOf)];
        _endpoints = Resources.ToDictionary(static r => r.Name, ServiceEndpoint.Read, StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Gets the resources in application model order.</summary>
    public IReadOnlyList<IResource> Resources { get; }

    /// <summary>Gets a resource's service name, which other services use to reach it.</summary>
    /// <returns>The lowercase resource name.</returns>
    public static string GetName(IResource resource) => resource.Name.ToLowerInvariant();

    /// <summary>Determines whether a resource is deployed to this cluster.</summary>
    /// <returns>True for projects and containers that target the environment.</returns>
    public bool Contains(IResource resource) => _endpoints.ContainsKey(resource.Name);

    /// <summary>Gets the endpoints of a resource.</summary>
    /// <returns>The endpoints, or an empty list if the resource is not deployed to this cluster.</returns>
    public IReadOnlyList<ServiceEndpoint> GetEndpoints(IResource resource) => _endpoints.GetValueOrDefault(resource.Name, []);

    /// <summary>Resolves an endpoint reference.</summary>
    /// <returns>The endpoint, or null if its resource is not deployed to this cluster.</returns>
    public ServiceEndpoint? FindEndpoint(EndpointReference reference) =>
        GetEndpoints(reference.Resource)
            .FirstOrDefault(e => string.Equals(e.Name, reference.EndpointName, StringComparison.OrdinalIgnoreCase));
}

/// <summary>A resource endpoint as seen by other services in the cluster. Immutable.</summary>
/// <param name="Name">The name of the endpoint.</param>
/// <param name="Scheme">The URL scheme.</param>
/// <param name="Port">The container port.</param>
/// <param name="PublishedPort">The port published on the nodes, or null to let the cluster assign one.</param>
/// <param name="IsExternal">True if clients outside the cluster use it.</param>
/// <param name="IsUdp">True for UDP, false for TCP.</param>
/// <param name="IsTls">True if the container expects TLS.</param>
/// <param name="IsHttpsByDefault">True if the endpoint uses HTTPS only in development, and HTTP in the cluster.</param>
internal sealed record ServiceEndpoint(
    string Name,
    string Scheme,
    int Port,
    int? PublishedPort,
    bool IsExternal,
    bool IsUdp,
    bool IsTls,
    bool IsHttpsByDefault
)
{
    // The default port in .NET container images.
    private const int DefaultPort = 8080;

    public static IReadOnlyList<ServiceEndpoint> Read(IResource resource) => [.. resource.ResolveEndpoints().Select(Create)];

    /// <summary>Formats an endpoint property, such as its URL.</summary>
    public string GetText(string host, EndpointProperty property)
    {
        string port = Port.ToString(CultureInfo.InvariantCulture);
        return property switch
        {
            EndpointProperty.Url => $"{Scheme}://{host}:{port}",
            EndpointProperty.HostAndPort => $"{host}:{port}",
            EndpointProperty.Port or EndpointProperty.TargetPort => port,
            EndpointProperty.Scheme => Scheme,
            EndpointProperty.TlsEnabled => IsTls ? bool.TrueString : bool.FalseString,
            _ => host,
        };
    }

    private static ServiceEndpoint Create(ResolvedEndpoint resolved)
    {
        EndpointAnnotation endpoint = resolved.Endpoint;

        // Projects rely on the development machine's HTTPS certificate, which the cluster does not have.
        bool isHttpsByDefault = endpoint.UriScheme == "https" && resolved.TargetPort.Value is null;
        bool isPublishedPortGiven = resolved.ExposedPort is { IsAllocated: false, IsImplicit: false };
        return new ServiceEndpoint(
            endpoint.Name,
            isHttpsByDefault ? "http" : endpoint.UriScheme,
            resolved.TargetPort.Value ?? DefaultPort,
            isPublishedPortGiven ? resolved.ExposedPort.Value : null,
            endpoint.IsExternal,
            endpoint.Protocol == ProtocolType.Udp,
            endpoint.TlsEnabled && !isHttpsByDefault,
            isHttpsByDefault
        );
    }
}

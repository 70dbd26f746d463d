// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Net.Sockets;
using Aspire.Hosting.ApplicationModel;

namespace Swarm.Aspire.Composing;

/// <summary>The resources of an application that become services of a cluster, with their endpoints. Immutable.</summary>
internal sealed class ApplicationServices
{
    // Some resources are replaced by others with the same name. References can contain the old resource.
    private readonly Dictionary<string, IReadOnlyList<ServiceEndpoint>> _endpoints;

    /// <summary>Finds the resources.</summary>
    public ApplicationServices(SwarmEnvironmentResource environment, DistributedApplicationModel model)
    {
        Resources = [.. model.GetComputeResources().Where(environment.IsTargetOf)];
        _endpoints = Resources.ToDictionary(static r => r.Name, ServiceEndpoint.Read, StringComparer.OrdinalIgnoreCase);
    }

    /// <summary>Gets the resources, in the order of the application.</summary>
    public IReadOnlyList<IResource> Resources { get; }

    /// <summary>Gets the name of the service of a resource. Other services find it by this name.</summary>
    /// <returns>The name in lower case.</returns>
    public static string GetName(IResource resource) => resource.Name.ToLowerInvariant();

    /// <summary>Gets whether a resource becomes a service of this cluster.</summary>
    /// <returns>True for projects and containers of the environment.</returns>
    public bool Contains(IResource resource) => _endpoints.ContainsKey(resource.Name);

    /// <summary>Gets the endpoints of a resource.</summary>
    /// <returns>The endpoints. Empty if the resource does not become a service.</returns>
    public IReadOnlyList<ServiceEndpoint> GetEndpoints(IResource resource) => _endpoints.GetValueOrDefault(resource.Name, []);

    /// <summary>Finds the endpoint of a reference.</summary>
    /// <returns>The endpoint. Null if its resource does not become a service of this cluster.</returns>
    public ServiceEndpoint? FindEndpoint(EndpointReference reference) =>
        GetEndpoints(reference.Resource)
            .FirstOrDefault(e => string.Equals(e.Name, reference.EndpointName, StringComparison.OrdinalIgnoreCase));
}

/// <summary>An endpoint of a resource, as other services in the cluster see it. Immutable.</summary>
/// <param name="Name">The name of the endpoint.</param>
/// <param name="Scheme">The scheme of its URL.</param>
/// <param name="Port">The port in the container.</param>
/// <param name="PublishedPort">The port on the nodes. Null if the cluster selects it.</param>
/// <param name="IsExternal">True if clients outside the cluster use it.</param>
/// <param name="IsUdp">True for UDP, false for TCP.</param>
/// <param name="IsTls">True if the container expects TLS.</param>
/// <param name="IsHttpsByDefault">True if it has https only during development. In the cluster, it uses http.</param>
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
    // The default of .NET's container images.
    private const int DefaultPort = 8080;

    public static IReadOnlyList<ServiceEndpoint> Read(IResource resource) => [.. resource.ResolveEndpoints().Select(Create)];

    /// <summary>Gets a part of the endpoint, for example its URL.</summary>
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

        // Projects get their certificate for https from the development machine.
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

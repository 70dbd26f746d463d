// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The labels of a service that publish it through a gateway. A service needs <see cref="Host"/> or <see cref="Path"/>. All other labels
/// are optional. A change takes effect immediately. It replaces containers only if their nodes must open another port for the gateways.
/// </summary>
public static class GatewayLabels
{
    /// <summary>The first part of all labels. Other labels with this prefix are errors, so the gateway finds misspelled names.</summary>
    public const string Prefix = "swarm.gateway.";

    /// <summary>
    /// The host names, separated by commas, for example <c>shop.example,*.shop.example</c>. Default: all host names. An exact name has
    /// priority over a name with <c>*</c>.
    /// </summary>
    public const string Host = Prefix + "host";

    /// <summary>
    /// The first segments of the path, for example <c>/api</c>. Default: all paths. For the same host name, the longest path has priority.
    /// </summary>
    public const string Path = Prefix + "path";

    /// <summary>The name or number of the port. Default: the first port of the service, or port 80 of a container without ports.</summary>
    public const string Port = Prefix + "port";

    /// <summary>
    /// The protocol of the tasks: <c>http</c>, <c>https</c>, or <c>h2c</c>, which is HTTP/2 without TLS, for example for gRPC. Default:
    /// <c>https</c> for a port with this name and for port 443, otherwise <c>http</c>.
    /// </summary>
    public const string Protocol = Prefix + "protocol";

    /// <summary>
    /// With the value <c>true</c>, tasks receive the path without the segments of <see cref="Path"/>. Default: <c>false</c>.
    /// </summary>
    public const string StripPath = Prefix + "strip-path";

    /// <summary>
    /// With the value <c>true</c>, a cookie sends all requests of a browser to the same task, as long as this task runs. Default:
    /// <c>false</c>.
    /// </summary>
    public const string Sticky = Prefix + "sticky";

    /// <summary>
    /// The name of a secret with a certificate and its private key in PEM, or <c>none</c> for HTTP without TLS. Default: the cluster requests
    /// a certificate for each host name.
    /// </summary>
    public const string Certificate = Prefix + "certificate";

    /// <summary>
    /// More host names, separated by commas, for example <c>www.shop.example</c>. Their requests get a permanent redirect to the first name
    /// of <see cref="Host"/>. They get certificates like the other names. Default: none.
    /// </summary>
    public const string RedirectFrom = Prefix + "redirect-from";

    /// <summary>
    /// The time without data in both directions after which the gateway ends a request or a stream, for example <c>90s</c> or <c>5m</c>.
    /// From 1 second to 24 days. Default: no timeout.
    /// </summary>
    public const string Timeout = Prefix + "timeout";

    /// <summary>The maximum size of the body of a request, for example <c>10MiB</c>. Larger requests get status 413. Default: no limit.</summary>
    public const string MaxBody = Prefix + "max-body";

    /// <summary>
    /// If a container does not publish its <see cref="Port"/>, its node opens a free port that leads there. The value <c>false</c> prevents
    /// this, for gateways that share a network with the containers. Default: <c>true</c>.
    /// </summary>
    internal const string OpenPort = Prefix + "open-port";

    /// <summary>The value of <see cref="Certificate"/> that switches HTTPS off.</summary>
    public const string NoCertificate = "none";

    /// <summary>The label of a worker that may run a gateway. Only operators set the labels in the spec of a node.</summary>
    public const string NodeLabel = "swarm.gateway";

    /// <summary>Finds a label of a service that is valid, but cannot have its effect. Thread-safe.</summary>
    /// <param name="spec">The spec of the service.</param>
    /// <returns>The reason and what to do, without a full stop. Null if there is no such label.</returns>
    /// <exception cref="ArgumentNullException"><paramref name="spec"/> is null.</exception>
    public static string? FindWarning(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return GatewayPort.IsStickyBehindMesh(spec)
            ? $"{Sticky} cannot keep a browser with one task of service {spec.Annotations.Name}: gateways reach its tasks only through the routing mesh. "
                + "Run it as containers, or as processes without a published port and without networks"
            : null;
    }

    /// <summary>Gets whether an operator has allowed a gateway on a node.</summary>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsAllowedOn(Node? node) => LabelValues.Find(node?.Spec?.Annotations, NodeLabel) == "true";
}

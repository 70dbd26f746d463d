// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <summary>
/// The labels that publish a service through a gateway. Either <see cref="Host"/> or <see cref="Path"/> is required, and the rest are
/// optional. Changes take effect immediately, and replace containers only if their nodes must open a different gateway port.
/// </summary>
public static class GatewayLabels
{
    /// <summary>The prefix of all gateway labels. Unknown labels with this prefix are rejected to catch typos.</summary>
    public const string Prefix = "swarm.gateway.";

    /// <summary>
    /// A comma-separated list of host names, such as <c>shop.example,*.shop.example</c>. An exact match takes precedence over a wildcard.
    /// Default: all hosts.
    /// </summary>
    public const string Host = Prefix + "host";

    /// <summary>
    /// The path prefix, such as <c>/api</c>, matched by whole segments. For a given host, the longest prefix wins. Default: all paths.
    /// </summary>
    public const string Path = Prefix + "path";

    /// <summary>The port name or number. Default: the service's first port, or 80 for a container with no ports.</summary>
    public const string Port = Prefix + "port";

    /// <summary>
    /// The protocol the tasks serve: <c>http</c>, <c>https</c> or <c>h2c</c> (HTTP/2 without TLS, for example for gRPC). Default:
    /// <c>https</c> for port 443 or a port named https; otherwise <c>http</c>.
    /// </summary>
    public const string Protocol = Prefix + "protocol";

    /// <summary>Set to <c>true</c> to strip the <see cref="Path"/> prefix before forwarding a request. Default: <c>false</c>.</summary>
    public const string StripPath = Prefix + "strip-path";

    /// <summary>
    /// Set to <c>true</c> for cookie-based session affinity, which routes a browser to the same task for as long as that task is running.
    /// Default: <c>false</c>.
    /// </summary>
    public const string Sticky = Prefix + "sticky";

    /// <summary>
    /// The name of a secret that holds a PEM certificate and private key, or <c>none</c> for plain HTTP. By default, the cluster requests a
    /// certificate for each host name.
    /// </summary>
    public const string Certificate = Prefix + "certificate";

    /// <summary>
    /// A comma-separated list of additional host names, such as <c>www.shop.example</c>, that permanently redirect to the first name in
    /// <see cref="Host"/>. They get certificates too. Default: none.
    /// </summary>
    public const string RedirectFrom = Prefix + "redirect-from";

    /// <summary>
    /// The idle timeout, such as <c>90s</c> or <c>5m</c>, from 1 second to 24 days. The gateway aborts a request or stream that transfers
    /// no data in either direction for this long. Default: no timeout.
    /// </summary>
    public const string Timeout = Prefix + "timeout";

    /// <summary>
    /// The maximum request body size, such as <c>10MiB</c>. Larger requests are rejected with status 413. Default: no limit.
    /// </summary>
    public const string MaxBody = Prefix + "max-body";

    /// <summary>
    /// Whether the node maps a free loopback port to a container's unpublished <see cref="Port"/>. Set to <c>false</c> if the gateways share a
    /// network with the containers. Default: <c>true</c>.
    /// </summary>
    internal const string OpenPort = Prefix + "open-port";

    /// <summary>The <see cref="Certificate"/> value that disables HTTPS.</summary>
    public const string NoCertificate = "none";

    /// <summary>The node label that allows a worker to run a gateway. Only operators can set node spec labels.</summary>
    public const string NodeLabel = "swarm.gateway";

    /// <summary>Checks a service for a gateway label that is valid but cannot take effect. Thread-safe.</summary>
    /// <param name="spec">The service spec.</param>
    /// <returns>A warning with a suggested fix and no trailing period, or null if there is no problem.</returns>
    /// <exception cref="ArgumentNullException"><paramref name="spec"/> is null.</exception>
    public static string? FindWarning(ServiceSpec spec)
    {
        ArgumentNullException.ThrowIfNull(spec);
        return PublishedService.IsStickyBehindMesh(spec)
            ? $"{Sticky} cannot pin a browser to one task of service {spec.Annotations.Name}: gateways reach its tasks only through the "
                + "routing mesh. Run it as containers, or as processes without a published port and without networks"
            : null;
    }

    /// <summary>Gets whether an operator has allowed a gateway on a node.</summary>
    /// <remarks>For use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public static bool IsAllowedOn(Node? node) => node?.Spec?.Annotations?.Labels.GetValueOrDefault(NodeLabel) == "true";
}

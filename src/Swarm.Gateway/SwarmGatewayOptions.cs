// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Gateway;

/// <summary>
/// Options for a gateway. Do not modify them after the host has started. For per-service settings, see <see cref="GatewayLabels"/>.
/// </summary>
public sealed class SwarmGatewayOptions
{
    private const int MinHeaderSize = 1024;
    private const int MaxAllowedHeaderSize = 1024 * 1024;

    /// <summary>Gets or sets the HTTP listen address, as <c>IP:PORT</c>. The default is port 80 on all interfaces.</summary>
    public string Http { get; set; } = "[::]:80";

    /// <summary>Gets or sets the HTTPS listen address, as <c>IP:PORT</c>. The default is port 443 on all interfaces.</summary>
    public string Https { get; set; } = "[::]:443";

    /// <summary>
    /// Gets the load balancers and CDNs whose <c>X-Forwarded-For</c> and <c>X-Forwarded-Proto</c> headers are trusted. Each entry is an IP
    /// address or a CIDR range such as <c>10.0.0.0/8</c>. The list is empty by default.
    /// </summary>
    public IList<string> TrustedProxies { get; } = [];

    /// <summary>Gets or sets whether every request is logged to the <c>Swarm.Gateway.Access</c> category. The default is false.</summary>
    public bool AccessLog { get; set; }

    /// <summary>
    /// Gets or sets the limit on client connections and, separately, on in-flight requests. When it is exceeded, the gateway aborts the
    /// oldest one from the client address that has the most.
    /// </summary>
    /// <value>At least 1. The default is 20,000. The effective value is capped at a quarter of the process's open file limit.</value>
    public int MaxConnections { get; set; } = 20_000;

    /// <summary>
    /// Gets or sets the maximum total size of the request headers, in bytes. The same limit applies to the path and query.
    /// </summary>
    /// <value>Between 1,024 and 1,048,576. The default is 65,536.</value>
    public int MaxHeaderSize { get; set; } = 64 * 1024;

    /// <summary>
    /// Gets or sets how long an idle connection stays open. This must exceed the idle timeout of any load balancer in front of the gateway.
    /// </summary>
    /// <value>Between 1 second and 1 day. The default is 5 minutes.</value>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets how long the gateway waits for in-flight requests during shutdown, while continuing to serve new clients. The node
    /// stops after the gateway, so the host's <c>ShutdownTimeout</c> must cover both.
    /// </summary>
    /// <value>Between zero and 1 day. The default is 5 seconds.</value>
    public TimeSpan StopTimeout { get; set; } = TimeSpan.FromSeconds(5);

    internal int EffectiveMaxConnections => Math.Min(MaxConnections, FileDescriptorBudget.ForGateway);

    internal IPEndPoint HttpEndPoint => ParseAddress(Http, nameof(Http));

    internal IPEndPoint HttpsEndPoint => ParseAddress(Https, nameof(Https));

    internal IPNetwork[] ParseTrustedProxies() =>
        [.. TrustedProxies.Select(static text => SpecParser.ParseAddressRange(text, $"SwarmGatewayOptions.{nameof(TrustedProxies)}"))];

    internal void Validate()
    {
        ParseAddress(Http, nameof(Http));
        ParseAddress(Https, nameof(Https));
        ParseTrustedProxies();
        SwarmException.Require(
            MaxConnections >= 1,
            $"--gateway-max-connections must be at least 1 (in C#: SwarmGatewayOptions.{nameof(MaxConnections)})"
        );
        SwarmException.Require(
            MaxHeaderSize is >= MinHeaderSize and <= MaxAllowedHeaderSize,
            $"--gateway-max-header-size must be from 1KiB to 1MiB (in C#: SwarmGatewayOptions.{nameof(MaxHeaderSize)})"
        );
        SwarmException.Require(
            IdleTimeout >= TimeSpan.FromSeconds(1) && IdleTimeout <= TimeSpan.FromDays(1),
            $"--gateway-idle-timeout must be from 1s to 24h (in C#: SwarmGatewayOptions.{nameof(IdleTimeout)})"
        );
        SwarmException.Require(
            StopTimeout >= TimeSpan.Zero && StopTimeout <= TimeSpan.FromDays(1),
            $"--gateway-stop-timeout must be from 0s to 24h (in C#: SwarmGatewayOptions.{nameof(StopTimeout)})"
        );
    }

    private static IPEndPoint ParseAddress(string text, string name)
    {
        SwarmException.Require(
            IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port != 0,
            $"SwarmGatewayOptions.{name} '{text}' must be IP:PORT, for example 0.0.0.0:8080"
        );
        return address;
    }
}

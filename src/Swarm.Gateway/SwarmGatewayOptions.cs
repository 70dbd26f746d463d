// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;

namespace Swarm.Gateway;

/// <summary>Options for a gateway. Do not change them after the start of the host. <see cref="GatewayLabels"/> has the settings of each service.</summary>
public sealed class SwarmGatewayOptions
{
    private const int MinHeaderSize = 1024;
    private const int LargestHeaderSize = 1024 * 1024;

    /// <summary>Gets or sets the address for HTTP, as <c>IP:PORT</c>. Default: port 80 of all addresses.</summary>
    public string Http { get; set; } = "[::]:80";

    /// <summary>Gets or sets the address for HTTPS, as <c>IP:PORT</c>. Default: port 443 of all addresses.</summary>
    public string Https { get; set; } = "[::]:443";

    /// <summary>
    /// Gets the addresses of the load balancers and CDNs in front of the gateway. Their headers <c>X-Forwarded-For</c> and
    /// <c>X-Forwarded-Proto</c> name the client and its protocol. An entry is an IP address or a range such as <c>10.0.0.0/8</c>.
    /// Default: none.
    /// </summary>
    public IList<string> TrustedProxies { get; } = [];

    /// <summary>Gets or sets whether the gateway logs each request, with the category <c>Swarm.Gateway.Access</c>. Default: false.</summary>
    public bool AccessLog { get; set; }

    /// <summary>
    /// Gets or sets the maximum number of connections of clients, and of requests in progress. If there are more, the gateway ends the oldest
    /// one of the address that has the most.
    /// </summary>
    /// <value>Default: 20,000. At least 1. The gateway uses at most a quarter of the number of files that the process may open.</value>
    public int MaxConnections { get; set; } = 20_000;

    /// <summary>Gets or sets the maximum size in bytes of the path with its query, and also of all headers of a request.</summary>
    /// <value>Default: 65,536. From 1,024 to 1,048,576.</value>
    public int MaxHeaderSize { get; set; } = 64 * 1024;

    /// <summary>
    /// Gets or sets how long a connection without a request stays open. It must be longer than the same timeout of a load balancer in front of
    /// the gateway.
    /// </summary>
    /// <value>Default: 5 min. From 1 s to 1 day.</value>
    public TimeSpan IdleTimeout { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets how long a gateway that stops waits for its requests in progress. It serves new clients meanwhile. The node stops after
    /// the gateway, so the <c>ShutdownTimeout</c> of the host must be long enough for both.
    /// </summary>
    /// <value>Default: 5 s. From 0 to 1 day.</value>
    public TimeSpan StopTimeout { get; set; } = TimeSpan.FromSeconds(5);

    internal int PossibleConnections => Math.Min(MaxConnections, OpenFiles.ForGateway);

    internal IPEndPoint HttpEndPoint => ParseAddress(Http, nameof(Http));

    internal IPEndPoint HttpsEndPoint => ParseAddress(Https, nameof(Https));

    internal IPNetwork[] ParseTrustedProxies() =>
        [.. TrustedProxies.Select(static text => SpecText.ParseAddressRange(text, $"SwarmGatewayOptions.{nameof(TrustedProxies)}"))];

    internal void Validate()
    {
        ParseAddress(Http, nameof(Http));
        ParseAddress(Https, nameof(Https));
        ParseTrustedProxies();
        LabelValues.Require(
            MaxConnections >= 1,
            $"--gateway-max-connections must be at least 1 (in C#: SwarmGatewayOptions.{nameof(MaxConnections)})"
        );
        LabelValues.Require(
            MaxHeaderSize is >= MinHeaderSize and <= LargestHeaderSize,
            $"--gateway-max-header-size must be from 1KiB to 1MiB (in C#: SwarmGatewayOptions.{nameof(MaxHeaderSize)})"
        );
        LabelValues.Require(
            IdleTimeout >= TimeSpan.FromSeconds(1) && IdleTimeout <= TimeSpan.FromDays(1),
            $"--gateway-idle-timeout must be from 1s to 24h (in C#: SwarmGatewayOptions.{nameof(IdleTimeout)})"
        );
        LabelValues.Require(
            StopTimeout >= TimeSpan.Zero && StopTimeout <= TimeSpan.FromDays(1),
            $"--gateway-stop-timeout must be from 0s to 24h (in C#: SwarmGatewayOptions.{nameof(StopTimeout)})"
        );
    }

    private static IPEndPoint ParseAddress(string text, string name)
    {
        LabelValues.Require(
            IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port != 0,
            $"SwarmGatewayOptions.{name} '{text}' must be IP:PORT, for example 0.0.0.0:8080"
        );
        return address;
    }
}

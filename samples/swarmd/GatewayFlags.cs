// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Net;
using Swarm.Core;

namespace Swarmd;

/// <summary>The options of swarmd for the gateway.</summary>
internal static class GatewayFlags
{
    private static readonly Option<bool> Gateway = new("--gateway")
    {
        Description = "Publish services by their host names, with HTTPS. A worker also needs the label swarm.gateway=true",
    };

    private static readonly Option<string?> Http = new("--gateway-http")
    {
        Description = "Address of the gateway for HTTP, as IP:PORT. Default: port 80 of all addresses",
        HelpName = "address",
    };

    private static readonly Option<string?> Https = new("--gateway-https")
    {
        Description = "Address of the gateway for HTTPS, as IP:PORT. Default: port 443 of all addresses",
        HelpName = "address",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All => [Gateway, Http, Https];

    /// <summary>Adds the gateway to the services of a node, if the options request it.</summary>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public static void Apply(ParseResult parsed, IServiceCollection services)
    {
        (IPEndPoint? http, IPEndPoint? https) = (Read(parsed, Http), Read(parsed, Https));
        if (parsed.GetValue(Gateway))
        {
            services.AddSwarmGateway(http, https);
        }
    }

    private static IPEndPoint? Read(ParseResult parsed, Option<string?> option) =>
        parsed.GetValue(option) is not { } text ? null
        : !parsed.GetValue(Gateway) ? throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{option.Name} needs --gateway.")
        : IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port != 0 ? address
        : throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{option.Name} '{text}' must be IP:PORT, for example 0.0.0.0:8080");
}

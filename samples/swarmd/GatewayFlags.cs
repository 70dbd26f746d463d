// SPDX-License-Identifier: Apache-2.0
using System.CommandLine;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;
using Swarm.Gateway;

namespace Swarmd;

/// <summary>The swarmd gateway options.</summary>
internal static class GatewayFlags
{
    private static readonly TimeSpan DefaultStopTimeout = TimeSpan.FromSeconds(30);

    private static readonly Option<bool> Gateway = new("--gateway")
    {
        Description = "Publish services by host name, with HTTPS. A worker also needs the label swarm.gateway=true",
    };

    private static readonly Option<string?> Http = new("--gateway-http")
    {
        Description = "Gateway HTTP address, as IP:PORT. Default: port 80 on all addresses",
        HelpName = "address",
    };

    private static readonly Option<string?> Https = new("--gateway-https")
    {
        Description = "Gateway HTTPS address, as IP:PORT. Default: port 443 on all addresses",
        HelpName = "address",
    };

    private static readonly Option<string?> TrustedProxies = new("--gateway-trusted-proxies")
    {
        Description = "Comma-separated addresses or ranges of load balancers and CDNs whose forwarded headers the gateway trusts",
        HelpName = "ranges",
    };

    private static readonly Option<bool> AccessLog = new("--gateway-access-log") { Description = "Log every gateway request" };

    private static readonly Option<int?> MaxConnections = new("--gateway-max-connections")
    {
        Description = "Maximum number of gateway connections. Default: 20000, or a quarter of the open file limit",
        HelpName = "number",
    };

    private static readonly Option<string?> MaxHeaderSize = new("--gateway-max-header-size")
    {
        Description = "Maximum size of a request's URL and of its headers. Default: 64KiB",
        HelpName = "size",
    };

    private static readonly Option<string?> IdleTimeout = new("--gateway-idle-timeout")
    {
        Description = "Time after which the gateway closes an idle connection. Default: 5m",
        HelpName = "time",
    };

    private static readonly Option<string?> StopTimeout = new("--gateway-stop-timeout")
    {
        Description =
            "Grace period for in-flight requests when swarmd stops or restarts. New clients are still served meanwhile. Default: 30s",
        HelpName = "time",
    };

    /// <summary>Gets all options.</summary>
    public static Option[] All =>
        [Gateway, Http, Https, TrustedProxies, AccessLog, MaxConnections, MaxHeaderSize, IdleTimeout, StopTimeout];

    /// <summary>Registers the gateway if --gateway is set.</summary>
    /// <exception cref="SwarmException">An option is not valid.</exception>
    public static void Apply(ParseResult parsed, IServiceCollection services)
    {
        IPEndPoint[] addresses = [];
        if (parsed.GetValue(Gateway))
        {
            services.AddSwarmGateway(options => Read(parsed, options));
            var gateway = new SwarmGatewayOptions();
            Read(parsed, gateway);
            addresses = [IPEndPoint.Parse(gateway.Http), IPEndPoint.Parse(gateway.Https)];
            services.Configure<HostOptions>(host => host.ShutdownTimeout += gateway.StopTimeout);
        }
        else if (Array.Find(All, option => option != Gateway && parsed.GetResult(option) is { Implicit: false }) is { } given)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, $"{given.Name} requires --gateway.");
        }

        // Without --gateway, this closes any ports left open by a previous gateway.
        services.AddSwarmGatewaySystemdSockets(addresses);
    }

    private static void Read(ParseResult parsed, SwarmGatewayOptions options)
    {
        options.Http = ReadAddress(parsed, Http) ?? options.Http;
        options.Https = ReadAddress(parsed, Https) ?? options.Https;
        options.AccessLog = parsed.GetValue(AccessLog);
        options.MaxConnections = parsed.GetValue(MaxConnections) ?? options.MaxConnections;
        if (parsed.GetValue(MaxHeaderSize) is { } size)
        {
            options.MaxHeaderSize = (int)Math.Clamp(SpecParser.ParseBytes(size), 0, int.MaxValue);
        }

        options.IdleTimeout = ReadTime(parsed, IdleTimeout) ?? options.IdleTimeout;
        options.StopTimeout = ReadTime(parsed, StopTimeout) ?? DefaultStopTimeout;
        foreach (string range in parsed.GetValue(TrustedProxies)?.Split(',', StringSplitOptions.TrimEntries) ?? [])
        {
            options.TrustedProxies.Add(SpecParser.ParseAddressRange(range, TrustedProxies.Name).ToString());
        }
    }

    private static TimeSpan? ReadTime(ParseResult parsed, Option<string?> option)
    {
        if (parsed.GetValue(option) is not { } text)
        {
            return null;
        }

        return GoDuration.TryParse(text, out TimeSpan time) ? time : throw Invalid(option, text, "a duration, for example 10m");
    }

    private static string? ReadAddress(ParseResult parsed, Option<string?> option)
    {
        if (parsed.GetValue(option) is not { } text)
        {
            return null;
        }

        return IPEndPoint.TryParse(text, out IPEndPoint? address) && address.Port != 0
            ? text
            : throw Invalid(option, text, "IP:PORT, for example 0.0.0.0:8080");
    }

    private static SwarmException Invalid(Option option, string text, string rule) =>
        new(SwarmErrorCode.InvalidArgument, $"{option.Name} '{text}' must be {rule}");
}

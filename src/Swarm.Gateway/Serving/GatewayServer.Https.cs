// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Gateway.Publishing;

namespace Swarm.Gateway.Serving;

/// <summary>Selects certificates, redirects to HTTPS, and responds to ACME challenges.</summary>
internal sealed partial class GatewayServer
{
    private const string ChallengePath = "/.well-known/acme-challenge/";

    private ValueTask<SslServerAuthenticationOptions> SelectCertificateAsync(TlsHandshakeCallbackContext context) =>
        ValueTask.FromResult(
            new SslServerAuthenticationOptions
            {
                ServerCertificateContext = _certificates.Find(context.ClientHelloInfo.ServerName ?? "")?.Certificate
                    ?? throw new AuthenticationException("no certificate is available for this host name"),
            }
        );

    private async Task ServeHttpAsync(HttpContext context, RequestDelegate next)
    {
        // Until the certificates have loaded, the gateway can't tell which requests require HTTPS.
        bool isLoaded = _certificates.Loaded.IsCompleted;
        RequestDelegate forward = _routesLoaded.IsCompleted ? next : GatewayTraffic.WritePageAsync;
        HttpRequest request = context.Request;
        ServedHost? host = _certificates.Find(request.Host.Host);
        if (!isLoaded)
        {
            await GatewayTraffic.WritePageAsync(context);
        }
        else if (
            context.Features.Get<ITlsConnectionFeature>() is null
            && (host is null || host.Source == HostStatus.Types.Source.Automatic)
            && FindChallengeResponse(request.Path.Value ?? "") is { } response
        )
        {
            context.Response.ContentType = "application/octet-stream";
            await context.Response.WriteAsync(response);
        }
        else if (request.IsHttps)
        {
            await forward(context);
        }
        else if (host?.Certificate is not null && IsLoopedRequest(request))
        {
            // Redirecting would loop forever. Flag the request as a loop rather than sending it to a task, because the headers could be
            // spoofed.
            context.Items[LoopName] = true;
            await forward(context);
        }
        else if (host?.Certificate is not null)
        {
            // A client using the default port may be going through a router that maps both ports, so redirect to the default HTTPS port.
            HostString target =
                request.Host.Port is null or 80 || options.HttpsEndPoint.Port == 443
                    ? new(request.Host.Host)
                    : new(request.Host.Host, options.HttpsEndPoint.Port);
            context.Response.Redirect(
                $"https://{target.ToUriComponent()}{RequestTarget.Get(context, request.Path)}",
                permanent: true,
                preserveMethod: true
            );
        }
        else
        {
            await forward(context);
        }
    }

    // Runs after routing, because a route can arrive before its host name's certificate status.
    private Task RequireHttpsAsync(HttpContext context, RequestDelegate next)
    {
        PublishedService service = context.GetEndpoint()!.Metadata.GetRequiredMetadata<PublishedService>();
        string name = context.Request.Host.Host.TrimEnd('.');
        if (context.Request.IsHttps || AllowsHttp(service, name))
        {
            return next(context);
        }

        context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
        context.Response.ContentType = "text/plain; charset=utf-8";
        context.Response.Headers.RetryAfter = "5";
        context.Response.Headers.CacheControl = "no-store";
        return context.Response.WriteAsync(
            "This site is waiting for its HTTPS certificate. If you run it, see 'swarmctl host ls', or allow plain HTTP with the service "
                + $"label {GatewayLabels.Certificate}={GatewayLabels.NoCertificate}.\n"
        );
    }

    private bool AllowsHttp(PublishedService service, string name)
    {
        ServedHost? host = _certificates.Find(name);
        if (host is null ? service.Certificate == GatewayLabels.NoCertificate : host.Source == HostStatus.Types.Source.None)
        {
            return true;
        }

        // A route without host names has no certificate to wait for.
        if (host is null && service.Hosts.Length == 0)
        {
            return true;
        }

        bool hasOwn = host is null ? service.Certificate is not null : host.Source == HostStatus.Types.Source.Own;
        return !hasOwn && host?.AwaitsCertificate != true && (PublishedService.IsPrivateName(name) || IPAddress.TryParse(name, out _));
    }

    // It is safe to answer any token, because the response is valid only for the cluster's ACME account (RFC 8555, section 8.3).
    private string? FindChallengeResponse(string path)
    {
        string? thumbprint = _certificates.Thumbprint;
        if (!path.StartsWith(ChallengePath, StringComparison.Ordinal) || string.IsNullOrEmpty(thumbprint))
        {
            return null;
        }

        string token = path[ChallengePath.Length..];
        bool isValid = token.Length > 0 && token.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_');
        return isValid ? $"{token}.{thumbprint}" : null;
    }
}

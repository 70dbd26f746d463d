// SPDX-License-Identifier: Apache-2.0
using System.Net.Security;
using System.Security.Authentication;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Swarm.Api.Ext;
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
                    ?? throw new AuthenticationException("the host name has no certificate"),
            }
        );

    private async Task ServeHttpAsync(HttpContext context, RequestDelegate next)
    {
        // Until the certificates are known, the gateway cannot know which requests need HTTPS.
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
            && host is null or { Source: HostStatus.Types.Source.Automatic }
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
        else if (host?.Certificate is not null && HasReturned(request))
        {
            // A redirect would make the client repeat its request forever. Clients can forge the headers, so no task may get this request.
            context.Items[LoopName] = true;
            await forward(context);
        }
        else if (host?.Certificate is not null)
        {
            // A client that uses the default port can be behind a router that translates both ports.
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

    // The response is valid only for the account of the cluster. So the gateway can respond to each token (RFC 8555, section 8.3).
    private string? FindChallengeResponse(string path) =>
        path.StartsWith(ChallengePath, StringComparison.Ordinal)
        && _certificates.Thumbprint is { Length: > 0 } thumbprint
        && path[ChallengePath.Length..] is { Length: > 0 } token
        && token.All(static c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_')
            ? $"{token}.{thumbprint}"
            : null;
}

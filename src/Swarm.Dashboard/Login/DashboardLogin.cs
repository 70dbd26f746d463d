// SPDX-License-Identifier: Apache-2.0
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Http;
using Claim = System.Security.Claims.Claim;

namespace Swarm.Dashboard.Login;

/// <summary>Signs users in with a link, and signs them out. Thread-safe.</summary>
/// <param name="logger">Logs each sign-in.</param>
internal sealed class DashboardLogin(SwarmDashboardLinks links, LinkSessions sessions, ILogger<DashboardLogin> logger)
{
    /// <summary>The name of both the authentication scheme and the change policy.</summary>
    public const string Scheme = "SwarmDashboard";

    /// <summary>The claim that grants permission to modify the cluster.</summary>
    public const string ChangeClaim = "swarm.dashboard.change";

    /// <summary>Extracts the session token from a request.</summary>
    /// <returns>The token, or null if there is none.</returns>
    public static string? FindSession(HttpRequest request) => ApiRequest.FindToken(request, "Swarm-Session", "swarm.session.");

    /// <summary>Maps the sign-in endpoints, which allow anonymous access.</summary>
    /// <param name="page">The dashboard's route group.</param>
    /// <param name="handler">Handles the requests.</param>
    public void Map(IEndpointRouteBuilder page, ApiHandler handler) =>
        Map(page.MapGroup("").AllowAnonymous(), handler, sessions, SignInAsync);

    /// <summary>Maps the endpoints that the sign-in page needs.</summary>
    public static void Map(IEndpointRouteBuilder page, ApiHandler handler, LinkSessions sessions, Func<HttpContext, Task> signIn)
    {
        page.MapGet("/login", (RequestDelegate)(static http => PageFiles.SendAsync(http, "login/login.html")));
        page.MapGet("/login.js", (RequestDelegate)(static http => PageFiles.SendAsync(http, "login/login.js")));
        page.MapPost("/login", handler.Create(signIn));
        page.MapPost("/api/logout", handler.Create(SignOutAsync));

        async Task SignOutAsync(HttpContext http)
        {
            await sessions.CloseAsync(FindSession(http.Request));
            http.Response.StatusCode = StatusCodes.Status204NoContent;
        }
    }

    private async Task SignInAsync(HttpContext http)
    {
        LoginRequest request = await ApiRequest.ReadAsync(http, DashboardJson.Default.LoginRequest);
        if (links.Redeem(request.Code) is not { } link)
        {
            throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "this link has already been used or has expired. Run 'swarmctl dashboard login' again"
            );
        }

        var identity = new ClaimsIdentity(Scheme);
        if (link.ClientId.Length > 0)
        {
            ClientInfo client = await FindClientAsync(http, link.ClientId);
            identity.AddClaim(new Claim(identity.NameClaimType, client.Name));
            identity.AddClaim(new Claim(ClientSessions.ClientClaim, client.Id));
        }

        if (!link.IsReadOnly)
        {
            identity.AddClaim(new Claim(ChangeClaim, "true"));
        }

        DashboardLog.SignedIn(logger, DashboardAccess.NameOf(identity), link.IsReadOnly);
        http.Response.Headers.CacheControl = "no-store";
        await http.SignInAsync(Scheme, new ClaimsPrincipal(identity));
    }

    private static async Task<ClientInfo> FindClientAsync(HttpContext http, string id)
    {
        IServiceProvider services = http.RequestServices;
        var clients = new ClientSessions(
            services.GetRequiredService<SwarmClient>(),
            services.GetService<TimeProvider>() ?? TimeProvider.System
        );
        return await clients.FindAsync(id, http.RequestAborted)
            ?? throw new SwarmException(
                SwarmErrorCode.PermissionDenied,
                "the client that created this link has been revoked or has expired. Ask a cluster administrator for a new client file"
            );
    }
}

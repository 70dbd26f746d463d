// SPDX-License-Identifier: Apache-2.0
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Http;

namespace Swarm.Dashboard.Login;

/// <summary>
/// Opens the dashboard to a developer whose application has no authentication. A direct local request may view it. Anything more takes a
/// link from the log, because the program in a process sandbox is local too. Thread-safe.
/// </summary>
/// <param name="path">The dashboard's base path, without a trailing slash.</param>
internal sealed class DevelopmentLogin(string path, TimeProvider time, ILogger logger)
{
    private const string NotLocalMessage =
        "The dashboard has no authentication, so it is open only at localhost, without a proxy, and to the application's own account. "
        + "From elsewhere, such as outside a container, call app.MapSwarmDashboard().AllowAnonymous() in Development, or add authentication "
        + "and set SwarmDashboardOptions.ChangePolicy";

    private readonly Lock _lock = new();
    private SwarmDashboardLinks? _offer;
    private long _offeredAt;

    public LinkSessions Sessions { get; } = new();

    /// <summary>Gets the instance that admitted a request, or null if the application decides who has access.</summary>
    public static DevelopmentLogin? Of(HttpContext http) => http.Features.Get<DevelopmentLogin>();

    /// <summary>Maps the sign-in endpoints.</summary>
    public void Map(IEndpointRouteBuilder page, ApiHandler handler) => DashboardLogin.Map(page, handler, Sessions, SignInAsync);

    /// <summary>Restricts an endpoint to direct local requests, and identifies those that have signed in.</summary>
    public void Guard(EndpointBuilder endpoint)
    {
        RequestDelegate next = endpoint.RequestDelegate!;
        endpoint.RequestDelegate = http =>
        {
            if (!LocalRequest.IsDirect(http))
            {
                return ApiResponse.WriteErrorAsync(http, StatusCodes.Status403Forbidden, NotLocalMessage);
            }

            http.Features.Set(this);
            if (Sessions.Unprotect(DashboardLogin.FindSession(http.Request)) is { } session)
            {
                http.User = session.Principal;
            }
            else if (!Path.HasExtension(http.Request.Path.Value))
            {
                // Scripts and styles never carry the session, even once the user has signed in.
                OfferLink(http.Request);
            }

            return next(http);
        };
    }

    // Only a request tells the address at which the dashboard is reached.
    private void OfferLink(HttpRequest request)
    {
        lock (_lock)
        {
            if (_offer is not null && time.GetElapsedTime(_offeredAt) < SwarmDashboardLinks.Lifetime)
            {
                return;
            }

            string group = request.Path.Value![..Math.Max(0, request.Path.Value!.IndexOf(path, StringComparison.OrdinalIgnoreCase))];
            PathString root = request.PathBase.Add($"{group.TrimEnd('/')}/{path.TrimStart('/')}");
            _offer = new SwarmDashboardLinks(new Uri($"{request.Scheme}://{request.Host}{root}"), time);
            _offeredAt = time.GetTimestamp();
            DashboardLog.LinkOffered(logger, _offer.Create(isReadOnly: false).AbsoluteUri);
        }
    }

    private async Task SignInAsync(HttpContext http)
    {
        LoginRequest request = await ApiRequest.ReadAsync(http, DashboardJson.Default.LoginRequest);
        lock (_lock)
        {
            if (_offer?.Redeem(request.Code) is null)
            {
                throw new SwarmException(
                    SwarmErrorCode.PermissionDenied,
                    "this link has already been used or has expired. Open the latest one in the application's log"
                );
            }

            _offer = null;
        }

        var user = new ClaimsPrincipal(new ClaimsIdentity([new Claim(DashboardLogin.ChangeClaim, "true")], DashboardLogin.Scheme));
        DashboardLog.SignedIn(logger, DashboardAccess.NameOf(user.Identity), isReadOnly: false);
        string session = Sessions.Protect(new AuthenticationTicket(user, DashboardLogin.Scheme));
        await ApiResponse.WriteAsync(http, new LoginResponse(session), DashboardJson.Default.LoginResponse);
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Security.Principal;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Login;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Http;

/// <summary>Decides who may change the cluster. The application decides who can open the page. Thread-safe.</summary>
internal sealed class DashboardAccess(SwarmDashboardOptions options)
{
    /// <summary>Gets the name of the user for logs.</summary>
    public static string NameOf(IIdentity? user) => user?.Name is { Length: > 0 } name ? name : "a user";

    /// <summary>Gets the permissions of the user.</summary>
    public async Task<AccessInfo> GetAsync(HttpContext http) =>
        new(Texts.OrNull(http.User.Identity?.Name), await CanChangeAsync(http)) { CanSignOut = IsFromLink(http) };

    private static bool IsFromLink(HttpContext http) => http.User.Identity?.AuthenticationType == DashboardLogin.Scheme;

    /// <summary>Gets whether the user may change the cluster.</summary>
    public async Task<bool> CanChangeAsync(HttpContext http) =>
        options.ChangePolicy is not { } policy
        || (await http.RequestServices.GetRequiredService<IAuthorizationService>().AuthorizeAsync(http.User, http, policy)).Succeeded;

    /// <summary>Rejects users who may only read.</summary>
    /// <exception cref="SwarmException">PermissionDenied: the user may only read.</exception>
    public async Task RequireChangeAsync(HttpContext http)
    {
        if (!await CanChangeAsync(http))
        {
            string advice = IsFromLink(http)
                ? "because you signed in with a read-only link. For changes, run 'swarmctl dashboard login' without --read-only"
                : "because this application does not allow you to change the cluster. Ask its administrator for the permission";
            throw new SwarmException(SwarmErrorCode.PermissionDenied, $"you may only read, {advice}");
        }
    }
}

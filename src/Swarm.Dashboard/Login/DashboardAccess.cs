// SPDX-License-Identifier: Apache-2.0
using System.Security.Principal;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Login;
using Swarm.Dashboard.Rows;

namespace Swarm.Dashboard.Http;

/// <summary>Applies the application's authorization policies to dashboard access and cluster changes. Thread-safe.</summary>
internal sealed class DashboardAccess(SwarmDashboardOptions options)
{
    private const string NoAuthenticationMessage =
        "The dashboard requires authentication. Call services.AddAuthentication() with a scheme, and services.AddAuthorization(). To "
        + "allow anonymous access, call app.MapSwarmDashboard().AllowAnonymous()";

    private const string NoPolicyMessage =
        "The dashboard has no authorization policy. Set SwarmDashboardOptions.ChangePolicy to a policy that only administrators "
        + "meet, or call app.MapSwarmDashboard().RequireAuthorization(\"POLICY\") for read-only access";

    /// <summary>Checks at startup that a policy exists. Otherwise a mistyped name would only show in the first request.</summary>
    public static void RequirePolicy(IServiceProvider services, string option, string? name)
    {
        using IServiceScope scope = services.CreateScope();
        if (
            name is not null
            && scope.ServiceProvider.GetService<IAuthorizationPolicyProvider>() is { } policies
            && policies.GetPolicyAsync(name).GetAwaiter().GetResult() is null
        )
        {
            throw new InvalidOperationException(
                $"SwarmDashboardOptions.{option} is '{name}', but there is no such authorization policy. Add it in services.AddAuthorization()."
            );
        }
    }

    /// <summary>Checks whether anyone can sign in. MVC and Razor Pages add the authentication services, but no scheme.</summary>
    public static bool HasAuthentication(IServiceProvider services)
    {
        using IServiceScope scope = services.CreateScope();
        return scope.ServiceProvider.GetService<IAuthenticationSchemeProvider>()?.GetAllSchemesAsync().GetAwaiter().GetResult().Any()
            == true;
    }

    /// <summary>Applies default authorization to a dashboard endpoint.</summary>
    /// <remarks>
    /// Runs after the caller's conventions. Authentication alone is not enough, since the application's ordinary users can sign in too.
    /// </remarks>
    public static void RequireUser(
        EndpointBuilder endpoint,
        IServiceProvider services,
        string? changePolicy,
        bool hasLinks,
        DevelopmentLogin? development
    )
    {
        if (endpoint.Metadata.Any(static m => m is IAllowAnonymous))
        {
            return;
        }

        bool hasPolicy = endpoint.Metadata.Any(static m =>
            m is AuthorizationPolicy || (m is IAuthorizeData data && (data.Policy?.Length > 0 || data.Roles?.Length > 0))
        );
        if (development is not null && !hasPolicy && !endpoint.Metadata.Any(static m => m is IAuthorizeData))
        {
            development.Guard(endpoint);
            return;
        }

        // A policy can do without a scheme, for example if it checks the address.
        bool lacksServices =
            services.GetService<IServiceProviderIsService>() is { } known
            && !(known.IsService(typeof(IAuthorizationService)) && known.IsService(typeof(IAuthenticationService)));
        if (lacksServices || (!hasPolicy && changePolicy is null && !HasAuthentication(services)))
        {
            // Return an error response, because throwing here would break every endpoint in the application.
            int status = lacksServices ? StatusCodes.Status500InternalServerError : StatusCodes.Status403Forbidden;
            endpoint.RequestDelegate = http => ApiResponse.WriteErrorAsync(http, status, NoAuthenticationMessage);
            return;
        }

        if (hasPolicy)
        {
            return;
        }

        if (changePolicy is not null && changePolicy != DashboardLogin.Scheme)
        {
            endpoint.Metadata.Add(new AuthorizeAttribute(changePolicy));
        }
        else if (hasLinks || services.GetService<IHostEnvironment>()?.IsDevelopment() == true)
        {
            endpoint.Metadata.Add(new AuthorizeAttribute());
        }
        else
        {
            endpoint.RequestDelegate = static http => ApiResponse.WriteErrorAsync(http, StatusCodes.Status403Forbidden, NoPolicyMessage);
        }
    }

    /// <summary>Gets the user name for logging.</summary>
    public static string NameOf(IIdentity? user) => user?.Name is { Length: > 0 } name ? name : "a user";

    /// <summary>Gets the user's permissions.</summary>
    public async Task<AccessInfo> GetAsync(HttpContext http) =>
        new(RowText.OrNull(http.User.Identity?.Name), await CanChangeAsync(http))
        {
            CanSignOut = IsFromLink(http),
            CanReadArguments = (await GetPrivacyAsync(http)).CanRead,
        };

    /// <summary>Gets the filter that controls which job data the user may see.</summary>
    public async Task<JobPrivacy> GetPrivacyAsync(HttpContext http) =>
        new(await (options.ArgumentsPolicy is { } policy ? MeetsAsync(http, policy) : CanChangeAsync(http)), options.HiddenMembers);

    /// <summary>Gets whether the user signed in with a link.</summary>
    public static bool IsFromLink(HttpContext http) => http.User.Identity?.AuthenticationType == DashboardLogin.Scheme;

    /// <summary>Gets whether the user may change the cluster.</summary>
    public async Task<bool> CanChangeAsync(HttpContext http)
    {
        if (IsFromReadOnlyLink(http))
        {
            return false;
        }

        return options.ChangePolicy is { } policy
            ? await MeetsAsync(http, policy)
            : IsFromLink(http) || (DevelopmentLogin.Of(http) is null && LocalRequest.IsDirect(http));
    }

    /// <summary>Rejects read-only users.</summary>
    /// <exception cref="SwarmException">PermissionDenied: the user has read-only access.</exception>
    public async Task RequireChangeAsync(HttpContext http)
    {
        if (!await CanChangeAsync(http))
        {
            throw new SwarmException(SwarmErrorCode.PermissionDenied, $"you have read-only access because {ExplainReadOnly(http)}");
        }
    }

    private static bool IsFromReadOnlyLink(HttpContext http) =>
        IsFromLink(http) && !http.User.HasClaim(static claim => claim.Type == DashboardLogin.ChangeClaim);

    private static async Task<bool> MeetsAsync(HttpContext http, string policy) =>
        (await http.RequestServices.GetRequiredService<IAuthorizationService>().AuthorizeAsync(http.User, http, policy)).Succeeded;

    private string ExplainReadOnly(HttpContext http)
    {
        if (IsFromReadOnlyLink(http))
        {
            return "you signed in with a read-only link. To make changes, run 'swarmctl dashboard login' without --read-only";
        }

        if (DevelopmentLogin.Of(http) is not null)
        {
            return "you have not signed in. Open the sign-in link in the application's log";
        }

        return options.ChangePolicy is null
            ? "this application accepts changes only from its own machine and account. To allow other users, set "
                + "SwarmDashboardOptions.ChangePolicy"
            : "this application does not allow you to change the cluster. Ask its administrator for access";
    }
}

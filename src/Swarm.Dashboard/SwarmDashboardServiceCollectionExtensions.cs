// SPDX-License-Identifier: Apache-2.0
using Swarm.Dashboard;
using Swarm.Dashboard.Login;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds the sign-in with links to a web application.</summary>
public static class SwarmDashboardServiceCollectionExtensions
{
    private static readonly TimeSpan SessionTime = TimeSpan.FromHours(12);

    /// <summary>
    /// Lets people sign in to the dashboard with links, for applications without users of their own. Also call
    /// <c>app.MapSwarmDashboard()</c>, and create links with <see cref="SwarmDashboardLinks.Create(bool)"/>.
    /// </summary>
    /// <param name="services">The services of the application.</param>
    /// <remarks>
    /// This replaces the default authentication of the application. A session lasts 12 hours. The options of the dashboard must not contain
    /// another policy for changes. The session is not a cookie, because browsers send cookies to all ports of a machine. Only the page of
    /// the dashboard can read the session, and sends it in a header.
    /// </remarks>
    public static IServiceCollection AddSwarmDashboardLogin(this IServiceCollection services, SwarmDashboardLinks links)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(links);
        services.AddSingleton(links);
        services.AddSingleton<DashboardLogin>();
        services
            .AddAuthentication(DashboardLogin.Scheme)
            .AddBearerToken(DashboardLogin.Scheme, static session =>
            {
                // No endpoint accepts the second token, which this handler always creates.
                session.BearerTokenExpiration = session.RefreshTokenExpiration = SessionTime;
                session.Events.OnMessageReceived = static context =>
                {
                    context.Token = DashboardLogin.FindSession(context.Request);
                    return Task.CompletedTask;
                };
            });
        services.AddAuthorization(static rules =>
            rules.AddPolicy(DashboardLogin.Scheme, static policy => policy.RequireClaim(DashboardLogin.ChangeClaim))
        );
        return services;
    }
}

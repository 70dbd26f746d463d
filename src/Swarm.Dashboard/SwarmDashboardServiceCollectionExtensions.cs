// SPDX-License-Identifier: Apache-2.0
using Swarm.Dashboard;
using Swarm.Dashboard.Login;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds link-based dashboard sign-in to a web application.</summary>
public static class SwarmDashboardServiceCollectionExtensions
{
    private static readonly TimeSpan SessionTime = TimeSpan.FromHours(12);

    /// <summary>
    /// Enables dashboard sign-in links for applications that have no user accounts. Use it with <c>app.MapSwarmDashboard()</c>, and create
    /// links with <see cref="SwarmDashboardLinks.Create(bool)"/>.
    /// </summary>
    /// <param name="services">The service collection.</param>
    /// <remarks>
    /// This replaces the application's default authentication scheme. Do not combine it with a custom <c>ChangePolicy</c>. Sessions last 12
    /// hours, or until the user signs out or the application stops. The session token is readable only by the dashboard and is sent in a
    /// header, because browsers would send a cookie to every port on the host.
    /// </remarks>
    public static IServiceCollection AddSwarmDashboardLogin(this IServiceCollection services, SwarmDashboardLinks links)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(links);
        var sessions = new LinkSessions();
        services.AddSingleton(links);
        services.AddSingleton(sessions);
        services.AddSingleton<DashboardLogin>();
        services
            .AddAuthentication(DashboardLogin.Scheme)
            .AddBearerToken(DashboardLogin.Scheme, session =>
            {
                session.BearerTokenProtector = sessions;

                // The handler always issues a refresh token, but no endpoint accepts it.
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

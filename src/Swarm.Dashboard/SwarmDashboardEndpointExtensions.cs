// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Client;
using Swarm.Dashboard;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Http;
using Swarm.Dashboard.Jobs;
using Swarm.Dashboard.Live;
using Swarm.Dashboard.Login;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the dashboard of a cluster to a web application.</summary>
public static class SwarmDashboardEndpointExtensions
{
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Adds a page that shows and controls a cluster. Name a policy for the users who can open it: with <c>RequireAuthorization</c>, or with
    /// <see cref="SwarmDashboardOptions.ChangePolicy"/>. Without a policy or login links, it works only in the environment Development. Users who may
    /// change the cluster can run any program on its nodes.
    /// </summary>
    /// <param name="endpoints">The web application.</param>
    /// <param name="path">The path of the page. Default: <c>/swarm</c>. Use an empty path for an application without other pages.</param>
    /// <param name="configure">Sets the options. Default: no changes.</param>
    /// <returns>
    /// Adds conventions to all endpoints of the page. <c>RequireAuthorization("POLICY")</c> allows only some users. <c>AllowAnonymous()</c>
    /// allows everyone who can connect. Browsers must then use an IP address, a name without a dot, or a name of <c>RequireHost("NAME")</c>.
    /// Otherwise, any web page could use the browser to reach the cluster.
    /// </returns>
    /// <remarks>
    /// The connection to the cluster is the <see cref="SwarmClient"/> in the services of the program. <c>AddSwarmNode</c> adds such a
    /// client.
    /// </remarks>
    /// <exception cref="InvalidOperationException">The services contain no <see cref="SwarmClient"/>.</exception>
    /// <exception cref="ArgumentException">An option is out of range.</exception>
    public static IEndpointConventionBuilder MapSwarmDashboard(
        this IEndpointRouteBuilder endpoints,
        string path = "/swarm",
        Action<SwarmDashboardOptions>? configure = null
    )
    {
        ArgumentNullException.ThrowIfNull(endpoints);
        ArgumentNullException.ThrowIfNull(path);
        IServiceProvider services = endpoints.ServiceProvider;
        if (services.GetService<IServiceProviderIsService>()?.IsService(typeof(SwarmClient)) == false)
        {
            throw new InvalidOperationException(
                "The dashboard has no connection to a cluster. Call services.AddSwarmNode(), or add a SwarmClient to the services."
            );
        }

        DashboardLogin? login = services.GetService<DashboardLogin>();
        SwarmDashboardOptions options = services.GetService<IOptionsFactory<SwarmDashboardOptions>>()?.Create(Options.DefaultName) ?? new();
        options.ChangePolicy ??= login is null ? null : DashboardLogin.Scheme;
        configure?.Invoke(options);
        options.Validate();
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(DashboardServer).FullName!);

        // The client of a node can be created only when the host starts.
        TimeProvider time = services.GetService<TimeProvider>() ?? TimeProvider.System;
        LoadHistory load = services.GetService<LoadHistory>() ?? new LoadHistory();
        var server = new Lazy<DashboardServer>(() =>
            new DashboardServer(services.GetRequiredService<SwarmClient>(), options, load, time, logger)
        );
        if (services.GetService<IHostApplicationLifetime>() is { } host)
        {
            host.ApplicationStarted.Register(() =>
                _ = load.RunAsync(services.GetRequiredService<SwarmClient>, time, host.ApplicationStopping)
            );
        }

        RouteGroupBuilder group = endpoints.MapGroup(path.TrimEnd('/'));
        IEndpointConventionBuilder conventions = group;
        conventions.Finally(endpoint => DashboardAccess.RequireUser(endpoint, services, options.ChangePolicy, hasLinks: login is not null));
        MapApi(group, new ApiHandler(logger, http => server.Value.HasPageTokenAsync(http)), server);
        IEndpointConventionBuilder files = group.MapGet("/{**file}", (RequestDelegate)PageFiles.SendAsync);
        if (login is not null)
        {
            // Browsers cannot send the session of a link when they open a page. The files contain nothing about the cluster.
            files.AllowAnonymous();

            // Other sites do not know the code of a link.
            login.Map(group, new ApiHandler(logger, static _ => Task.FromResult(true)));
        }

        return group;
    }

    private static void MapApi(RouteGroupBuilder page, ApiHandler handler, Lazy<DashboardServer> server)
    {
        // Scripts get a status instead of a redirect to the page where users sign in.
        RouteGroupBuilder api = page.MapGroup("/api").DisableCookieRedirect();
        RequestDelegate Handle(Func<DashboardServer, HttpContext, Task> handle) =>
            handler.Create(http => server.Value.RunAsync(http, handle));

        void MapJobs<T>(string path, Func<JobReader, Task<T>> read, JsonTypeInfo<T> type) =>
            api.MapGet(path, Handle((s, http) => s.GetJobsAsync(http, read, type)));

        api.MapGet("/access", Handle(static (s, http) => s.GetAccessAsync(http)));
        api.MapGet("/live", Handle(static (s, http) => s.FollowAsync(http)));
        api.MapGet("/services/{id}", Handle(static (s, http) => s.GetServiceAsync(http)));
        api.MapGet("/tasks/{id}", Handle(static (s, http) => s.GetTaskAsync(http)));
        api.MapGet("/overview", Handle(static (s, http) => s.GetOverviewAsync(http)));
        api.MapGet("/objects", Handle(static (s, http) => s.GetObjectsAsync(http)));
        api.MapGet("/changes", Handle(static (s, http) => s.GetChangesAsync(http)));
        api.MapGet("/work", Handle(static (s, http) => s.GetWorkAsync(http)));
        api.MapGet("/claims", Handle(static (s, http) => s.GetClaimsAsync(http)));
        api.MapGet("/sandboxes", Handle(static (s, http) => s.GetSandboxesAsync(http)));
        api.MapGet("/features", Handle(static (s, http) => s.GetFeaturesAsync(http)));
        api.MapGet("/token", Handle(static (s, http) => s.GetPageTokenAsync(http)));
        MapJobs("/report", static jobs => jobs.ReadReportAsync(), DashboardJson.Default.KindReport);
        MapJobs("/causes", static jobs => jobs.ListCausesAsync(), DashboardJson.Default.ListPageCauseRow);
        MapJobs("/jobs", static jobs => jobs.ListJobsAsync(), DashboardJson.Default.ListPageClaimRow);
        MapJobs("/job", static jobs => jobs.ReadJobAsync(), DashboardJson.Default.JobPage);
        MapJobs("/schedules", static jobs => jobs.ListSchedulesAsync(), DashboardJson.Default.ListPageScheduleRow);
        MapJobs("/schedule", static jobs => jobs.ReadScheduleAsync(), DashboardJson.Default.ScheduleRow);
        MapJobs("/matches", static jobs => jobs.FindAsync(), DashboardJson.Default.IReadOnlyListMatchRow);
        MapJobs("/hosts", static jobs => jobs.ListHostsAsync(), DashboardJson.Default.IReadOnlyListHostRow);
        api.MapGet("/logs", Handle(static (s, http) => s.ReadLogsAsync(http)));
        api.MapPost("/actions/preview", Handle(static (s, http) => s.PreviewAsync(http)));
        api.MapPost("/actions", Handle(static (s, http) => s.ChangeAsync(http)));

        // The application may not support WebSockets for its other endpoints.
        IApplicationBuilder shell = ((IEndpointRouteBuilder)page).CreateApplicationBuilder();
        shell.UseWebSockets(new WebSocketOptions { KeepAliveInterval = KeepAliveInterval });
        shell.Run(Handle(static (s, http) => s.OpenShellAsync(http)));
        api.Map("/tasks/{id}/shell", shell.Build());
    }
}

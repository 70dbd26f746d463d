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
using Swarm.Dashboard.Details;
using Swarm.Dashboard.Http;
using Swarm.Dashboard.Jobs;
using Swarm.Dashboard.Live;
using Swarm.Dashboard.Login;

namespace Microsoft.AspNetCore.Builder;

/// <summary>Adds the cluster dashboard to a web application.</summary>
public static class SwarmDashboardEndpointExtensions
{
    private static readonly TimeSpan KeepAliveInterval = TimeSpan.FromSeconds(20);

    /// <summary>
    /// Maps a dashboard for monitoring and managing a cluster. Specify who can access it with a <c>RequireAuthorization</c> policy or
    /// <see cref="SwarmDashboardOptions.ChangePolicy"/>. Without a policy or sign-in links, it works only in the Development environment.
    /// There, an application without authentication lets local requests view it, and logs a sign-in link for everything else.
    /// Remote users have read-only access unless they meet <see cref="SwarmDashboardOptions.ChangePolicy"/> or have a full sign-in link.
    /// </summary>
    /// <param name="endpoints">The web application.</param>
    /// <param name="path">The base path. The default is <c>/swarm</c>. Use an empty string if the application has no other pages.</param>
    /// <param name="configure">An optional callback that configures the dashboard.</param>
    /// <returns>
    /// A convention builder for all dashboard endpoints. Call <c>RequireAuthorization("POLICY")</c> to restrict access, or
    /// <c>AllowAnonymous()</c> to let anyone view the cluster. To prevent DNS rebinding attacks, anonymous browsers must use an IP
    /// address, a host name without a dot, or a name allowed by <c>RequireHost("NAME")</c>.
    /// </returns>
    /// <remarks>
    /// The dashboard connects to the cluster through the registered <see cref="SwarmClient"/>, such as the one added by
    /// <c>AddSwarmNode</c>.
    /// </remarks>
    /// <exception cref="InvalidOperationException">No <see cref="SwarmClient"/> is registered.</exception>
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
                "The dashboard requires a cluster connection. Call services.AddSwarmNode() or register a SwarmClient."
            );
        }

        DashboardLogin? login = services.GetService<DashboardLogin>();
        SwarmDashboardOptions options = services.GetService<IOptionsFactory<SwarmDashboardOptions>>()?.Create(Options.DefaultName) ?? new();
        options.ChangePolicy ??= login is null ? null : DashboardLogin.Scheme;
        configure?.Invoke(options);
        options.Validate();
        DashboardAccess.RequirePolicy(services, nameof(options.ChangePolicy), options.ChangePolicy);
        DashboardAccess.RequirePolicy(services, nameof(options.ArgumentsPolicy), options.ArgumentsPolicy);
        ILogger logger = services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(DashboardServer).FullName!);

        // Resolve the client lazily, because a node's client isn't available until the host starts.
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

        bool isOpenToDeveloper =
            options.ChangePolicy is null
            && services.GetService<IHostEnvironment>()?.IsDevelopment() == true
            && !DashboardAccess.HasAuthentication(services);
        DevelopmentLogin? development = isOpenToDeveloper ? new DevelopmentLogin(path.TrimEnd('/'), time, logger) : null;

        RouteGroupBuilder group = endpoints.MapGroup(path.TrimEnd('/'));
        IEndpointConventionBuilder conventions = group;
        conventions.Finally(endpoint =>
            DashboardAccess.RequireUser(endpoint, services, options.ChangePolicy, hasLinks: login is not null, development)
        );
        MapApi(group, new ApiHandler(logger, http => server.Value.HasPageTokenAsync(http)), server);
        IEndpointConventionBuilder files = group.MapGet("/{**file}", (RequestDelegate)PageFiles.SendAsync);

        // The link's secret code and the session token already protect against cross-site requests.
        var signIn = new ApiHandler(logger, static _ => Task.FromResult(true));
        development?.Map(group, signIn);
        if (login is not null)
        {
            // Browsers cannot attach the session header when navigating, and the static files contain no cluster data.
            files.AllowAnonymous();
            login.Map(group, signIn);
        }

        return group;
    }

    private static void MapApi(RouteGroupBuilder page, ApiHandler handler, Lazy<DashboardServer> server)
    {
        // Return status codes to API callers instead of redirecting them to the sign-in page.
        RouteGroupBuilder api = page.MapGroup("/api").DisableCookieRedirect();
        RequestDelegate Handle(Func<DashboardServer, HttpContext, Task> handle) =>
            handler.Create(http => server.Value.RunAsync(http, handle));

        void MapJobs<T>(string path, Func<JobReader, Task<T>> read, JsonTypeInfo<T> type) =>
            api.MapGet(path, Handle((s, http) => s.GetJobsAsync(http, read, type)));

        void MapSandboxes<T>(string path, Func<SandboxReader, HttpContext, Task<T>> read, JsonTypeInfo<T> type) =>
            api.MapGet(path, Handle((s, http) => s.GetSandboxesAsync(http, read, type)));

        api.MapGet("/access", Handle(static (s, http) => s.GetAccessAsync(http)));
        api.MapGet("/live", Handle(static (s, http) => s.StreamLiveStateAsync(http)));
        api.MapGet("/services/{id}", Handle(static (s, http) => s.GetServiceAsync(http)));
        api.MapGet("/tasks/{id}", Handle(static (s, http) => s.GetTaskAsync(http)));
        api.MapGet("/overview", Handle(static (s, http) => s.GetOverviewAsync(http)));
        api.MapGet("/objects", Handle(static (s, http) => s.GetObjectsAsync(http)));
        api.MapGet("/changes", Handle(static (s, http) => s.GetChangesAsync(http)));
        api.MapGet("/work", Handle(static (s, http) => s.GetWorkAsync(http)));
        api.MapGet("/claims", Handle(static (s, http) => s.GetClaimsAsync(http)));
        MapSandboxes(
            "/sandboxes",
            static (reader, http) => reader.ReadAsync(http.GetText("filter"), http.GetText("page"), http.RequestAborted),
            DashboardJson.Default.SandboxPage
        );
        MapSandboxes(
            "/sandboxes/matches",
            static (reader, http) => reader.FindAsync(http.GetText("text"), http.RequestAborted),
            DashboardJson.Default.SandboxPage
        );
        MapSandboxes(
            "/sandboxes/names",
            static (reader, http) => reader.ReadNamesAsync(http.RequestAborted),
            DashboardJson.Default.IReadOnlyDictionaryStringString
        );
        MapSandboxes(
            "/sandbox",
            static (reader, http) => reader.ReadOneAsync(http.GetText("id"), http.RequestAborted),
            DashboardJson.Default.SandboxRow
        );
        api.MapGet("/nodes/{id}/data", Handle(static (s, http) => s.GetNodeDataAsync(http)));
        api.MapGet("/nodes/{id}/disk", Handle(static (s, http) => s.MeasureNodeDataAsync(http)));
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

        // Use a separate pipeline, since the application may not have enabled WebSockets.
        IApplicationBuilder shell = ((IEndpointRouteBuilder)page).CreateApplicationBuilder();
        shell.UseWebSockets(new WebSocketOptions { KeepAliveInterval = KeepAliveInterval });
        shell.Run(Handle(static (s, http) => s.OpenShellAsync(http)));
        api.Map("/tasks/{id}/shell", shell.Build());
    }
}

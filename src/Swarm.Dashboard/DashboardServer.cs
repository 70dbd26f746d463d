// SPDX-License-Identifier: Apache-2.0
using System.Text.Json.Serialization.Metadata;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.Logging;
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Dashboard.Actions;
using Swarm.Dashboard.Contract;
using Swarm.Dashboard.Details;
using Swarm.Dashboard.Http;
using Swarm.Dashboard.Jobs;
using Swarm.Dashboard.Live;
using Swarm.Dashboard.Login;
using Swarm.Dashboard.Logs;
using Swarm.Dashboard.Shell;
using Swarm.Jobs;
using Swarm.Rpc.Internal;

namespace Swarm.Dashboard;

/// <summary>Handles dashboard API requests. Thread-safe.</summary>
internal sealed class DashboardServer
{
    private const int MaxTail = 10_000;
    private const int DefaultTail = 200;
    private const string ShellProtocol = "swarm.shell";

    private readonly SwarmClient _client;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly DashboardAccess _access;
    private readonly ClientSessions _sessions;
    private readonly StreamLimits _streams;
    private readonly LiveFeed _feed;
    private readonly LoadHistory _load;
    private readonly ServiceDiagnosticsReader _diagnostics;
    private readonly ClusterReader _cluster;
    private readonly SwarmDashboardOptions _options;
    private readonly ActionRunner _actions;

    public DashboardServer(SwarmClient client, SwarmDashboardOptions options, LoadHistory load, TimeProvider time, ILogger logger)
    {
        _client = client;
        _load = load;
        _time = time;
        _logger = logger;
        _access = new DashboardAccess(options);
        _sessions = new ClientSessions(client, time);
        _streams = new StreamLimits(options, _sessions, time);
        _feed = new LiveFeed(client, time, logger);
        _diagnostics = new ServiceDiagnosticsReader(client.AllowStaleReads(), _feed);
        _cluster = new ClusterReader(client.AllowStaleReads());
        _options = options;
        _actions = new ActionRunner(client, new ImageResolver(options.RegistryTimeout, time: time), time);
    }

    /// <summary>Runs a handler after validating the request's host name and the user's session.</summary>
    public async Task RunAsync(HttpContext http, Func<DashboardServer, HttpContext, Task> handle)
    {
        // Guard against DNS rebinding. This isn't needed if the application restricts host names, or if the user is authenticated, since a
        // rebinding site can't send the user's session.
        if (http.User.Identity?.IsAuthenticated != true && !HasRequiredHost(http) && SiteCheck.HasUntrustedHost(http.Request))
        {
            string name = http.Request.Host.Host;
            await ApiResponse.WriteErrorAsync(
                http,
                StatusCodes.Status403Forbidden,
                $"host name '{name}' could belong to another site. Open this page by IP address, or allow the name: "
                    + $"app.MapSwarmDashboard().RequireHost(\"{name}\")"
            );
            return;
        }

        if (await _sessions.IsValidAsync(http.User, http.RequestAborted))
        {
            await handle(this, http);
            return;
        }

        // The challenge sends the browser back to the sign-in page.
        await http.ChallengeAsync(DashboardLogin.Scheme);
        await ApiResponse.WriteErrorAsync(
            http,
            StatusCodes.Status401Unauthorized,
            "the client you signed in with has been revoked or has expired. Ask a cluster administrator for a new client file"
        );
    }

    public async Task GetAccessAsync(HttpContext http) =>
        await ApiResponse.WriteAsync(http, await _access.GetAsync(http), DashboardJson.Default.AccessInfo);

    public Task StreamLiveStateAsync(HttpContext http) =>
        _streams.RunAsync(http, stop => ApiResponse.WriteAsync(http, _feed.ReadAsync(stop)));

    public async Task GetServiceAsync(HttpContext http)
    {
        bool showsValues = await _access.CanChangeAsync(http);
        ServiceDetails details = await _diagnostics.ReadServiceAsync(GetId(http), showsValues, http.RequestAborted);
        await ApiResponse.WriteAsync(http, details, DashboardJson.Default.ServiceDetails);
    }

    public async Task GetTaskAsync(HttpContext http) =>
        await ApiResponse.WriteAsync(
            http,
            await _diagnostics.ReadTaskAsync(GetId(http), http.RequestAborted),
            DashboardJson.Default.SlotDetails
        );

    public async Task GetObjectsAsync(HttpContext http) =>
        await ApiResponse.WriteAsync(http, await _cluster.ReadObjectsAsync(http.RequestAborted), DashboardJson.Default.ClusterObjects);

    public async Task GetChangesAsync(HttpContext http)
    {
        int count = (int)http.GetNumber("count", ManagerRecords.MaxChanges, ManagerRecords.MaxChanges);
        IReadOnlyList<ChangeRow> changes = await _cluster.ReadChangesAsync(count, await _access.CanChangeAsync(http), http.RequestAborted);
        await ApiResponse.WriteAsync(http, changes, DashboardJson.Default.IReadOnlyListChangeRow);
    }

    public async Task GetOverviewAsync(HttpContext http)
    {
        DateTimeOffset now = _time.GetUtcNow();
        await ApiResponse.WriteAsync(
            http,
            await _cluster.ReadOverviewAsync(now, _load.Read(now), http.RequestAborted),
            DashboardJson.Default.Overview
        );
    }

    public async Task GetFeaturesAsync(HttpContext http) =>
        await ApiResponse.WriteAsync(http, await _cluster.ReadFeaturesAsync(http.RequestAborted), DashboardJson.Default.Features);

    public async Task GetPageTokenAsync(HttpContext http) =>
        await ApiResponse.WriteAsync(
            http,
            new PageToken(await _cluster.ReadPageTokenAsync(http.RequestAborted)),
            DashboardJson.Default.PageToken
        );

    public async Task<bool> HasPageTokenAsync(HttpContext http) =>
        ApiRequest.FindToken(http.Request, "Swarm-Page", "swarm.page.") is { } token
        && token == await _cluster.ReadPageTokenAsync(http.RequestAborted);

    public async Task GetWorkAsync(HttpContext http)
    {
        var reader = new WorkReader(_client.Work, await _access.GetPrivacyAsync(http));
        await ApiResponse.WriteAsync(http, await reader.ListAsync(http.RequestAborted), DashboardJson.Default.IReadOnlyListWorkRow);
    }

    public async Task GetClaimsAsync(HttpContext http)
    {
        var reader = new WorkReader(_client.Work, await _access.GetPrivacyAsync(http));
        WorkDetails details = await reader.ReadAsync(http.GetText("work"), http.GetText("key"), http.GetText("after"), http.RequestAborted);
        await ApiResponse.WriteAsync(http, details, DashboardJson.Default.WorkDetails);
    }

    public async Task GetSandboxesAsync<T>(HttpContext http, Func<SandboxReader, HttpContext, Task<T>> read, JsonTypeInfo<T> type) =>
        await ApiResponse.WriteAsync(http, await read(new SandboxReader(_client.Sandboxes, _client.Nodes), http), type);

    public async Task GetNodeDataAsync(HttpContext http) =>
        await ApiResponse.WriteAsync(
            http,
            await new NodeDataReader(_client, GetId(http)).ReadAsync(http.RequestAborted),
            DashboardJson.Default.NodeDataPage
        );

    public async Task MeasureNodeDataAsync(HttpContext http)
    {
        IReadOnlyList<DiskUsageRow> rows = await new NodeDataReader(_client, GetId(http)).MeasureAsync(http.RequestAborted);
        await ApiResponse.WriteAsync(http, rows, DashboardJson.Default.IReadOnlyListDiskUsageRow);
    }

    public async Task GetJobsAsync<T>(HttpContext http, Func<JobReader, Task<T>> read, JsonTypeInfo<T> type)
    {
        var reader = new JobReader(http, _client, await _access.GetPrivacyAsync(http), _options.TraceUrl);
        await ApiResponse.WriteAsync(http, await read(reader), type);
    }

    public Task ReadLogsAsync(HttpContext http)
    {
        var selector = new LogSelector();
        selector.ServiceIds.AddRange(http.Request.Query["service"].OfType<string>());
        selector.TaskIds.AddRange(http.Request.Query["task"].OfType<string>());
        selector.NodeIds.AddRange(http.Request.Query["node"].OfType<string>());
        if (selector.CalculateSize() == 0)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "a service, task or node ID is required");
        }

        var feed = new LogFeed(_client, selector, (int)http.GetNumber("tail", DefaultTail, MaxTail), _time);
        return _streams.RunAsync(http, stop => ApiResponse.WriteAsync(http, feed.ReadAsync(stop)));
    }

    public async Task PreviewAsync(HttpContext http)
    {
        await _access.RequireChangeAsync(http);
        ActionRequest request = await ApiRequest.ReadAsync(http, DashboardJson.Default.ActionRequest);
        ActionPreview preview = await _actions.PreviewAsync(request, await _access.GetPrivacyAsync(http), http.RequestAborted);
        await ApiResponse.WriteAsync(http, preview, DashboardJson.Default.ActionPreview);
    }

    public async Task ChangeAsync(HttpContext http)
    {
        await _access.RequireChangeAsync(http);
        ActionRequest request = await ApiRequest.ReadAsync(http, DashboardJson.Default.ActionRequest);
        ActionResult result = await _actions.RunAsync(
            request,
            new CallOrigin("dashboard", http.User.Identity?.Name ?? ""),
            await _access.GetPrivacyAsync(http),
            http.RequestAborted
        );
        DashboardLog.ClusterChanged(_logger, DashboardAccess.NameOf(http.User.Identity), result.Message);
        await ApiResponse.WriteAsync(http, result, DashboardJson.Default.ActionResult);
    }

    public async Task OpenShellAsync(HttpContext http)
    {
        await _access.RequireChangeAsync(http);
        if (!http.WebSockets.IsWebSocketRequest)
        {
            throw new SwarmException(SwarmErrorCode.InvalidArgument, "this endpoint requires a WebSocket connection");
        }

        string task = GetId(http);
        ShellRequest shell = ShellRequest.Read(http.Request.Query);
        await _streams.RunAsync(http, async stop =>
        {
            // Browsers disconnect unless the server selects one of the requested subprotocols.
            string? protocol = http.WebSockets.WebSocketRequestedProtocols.Contains(ShellProtocol) ? ShellProtocol : null;
            using System.Net.WebSockets.WebSocket socket = await http.WebSockets.AcceptWebSocketAsync(protocol);
            DashboardLog.ShellOpened(_logger, DashboardAccess.NameOf(http.User.Identity), task);
            var options = new ExecOptions { Terminal = shell.Size, Environment = ["TERM=xterm-256color"] };
            var connection = new ShellConnection(socket, _time);
            await connection.RunAsync(cancel => _client.Tasks.ExecAsync(task, shell.Command, options, cancel), stop);
        });
    }

    // Wildcards such as "*" and "*:8080" match any host name, so they don't count.
    private static bool HasRequiredHost(HttpContext http) =>
        http.GetEndpoint()?.Metadata.GetMetadata<IHostMetadata>()?.Hosts is { } hosts
        && hosts.Count > 0
        && hosts.All(static host => new HostString(host).Host != "*");

    private static string GetId(HttpContext http) => (string)http.Request.RouteValues["id"]!;
}

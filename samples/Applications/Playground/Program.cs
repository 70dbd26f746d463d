// SPDX-License-Identifier: Apache-2.0
// In a fresh clone, first run 'eng/release/guest.sh' to compile the guest process that sandboxes need.
// Start with 'dotnet run --project samples/Applications/Playground', and open http://localhost:5000.
// To run it in a container, publish it to bin/publish and use compose.yaml.
// To use another image that has BusyBox's sh and httpd, append '--Playground:Image IMAGE'.
// To use the MCP server at /mcp/CONVERSATION, append '--Playground:ApiKeys:USER KEY', and send the key as a bearer token.
using System.Security.Claims;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.Cookies;
using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Mvc;
using ModelContextProtocol.Server;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Samples.Playground;

const int WebPort = 8080;
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Configuration["AllowedHosts"] ??= "localhost;127.0.0.1";
builder.WebHost.ConfigureKestrel(kestrel => kestrel.Limits.MaxRequestBodySize = 32 * 1024);
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning);

// Containers have no network and no capabilities by default. Builders are immutable, so all users can share these.
string image = builder.Configuration["Playground:Image"] ?? "busybox";
RunBuilder container = RunBuilder.Image(image).Limit(cpus: 0.5, memory: "64m");
SandboxBuilder webServer = Sandbox
    .Image(image)
    .Limit(cpus: 0.5, memory: "64m")
    .Command("httpd", "-f", "-p", $"{WebPort}")
    .Directory("/www")
    .ReadyOnPort(WebPort)
    .ExpireWhenIdle(TimeSpan.FromMinutes(10));
SandboxBuilder workspace = Sandbox
    .Image(image)
    .Limit(cpus: 0.5, memory: "256m")
    .Directory("/work")
    .AllowDomains(builder.Configuration.GetSection("Playground:AllowedDomains").Get<string[]>() ?? [])
    .SuspendWhenIdle(TimeSpan.FromMinutes(5));

builder.Services.AddSingleton(container).AddScoped<ScriptRunner>();
builder.Services.AddSingleton(new ApiKeys(builder.Configuration.GetSection("Playground:ApiKeys")));
builder
    .Services.AddAuthorization()
    .AddAuthentication(CookieAuthenticationDefaults.AuthenticationScheme)
    .AddCookie(options => options.Cookie.Name = "playground")
    .AddScheme<AuthenticationSchemeOptions, ApiKeyHandler>(ApiKeyHandler.Name, configureOptions: null);

// Without sessions, every request gets the tools of its own user, and clients keep working when the application restarts.
builder
    .Services.AddMcpServer()
    .WithHttpTransport(transport =>
    {
        transport.Stateless = true;
        transport.ConfigureSessionOptions = (http, server, _) =>
        {
            server.ToolCollection = [.. ToolsOf(http).CreateFunctions().Select(function => McpServerTool.Create(function))];
            return Task.CompletedTask;
        };
    });
builder
    .Services.AddSwarmNode(builder.Configuration.GetSection("Swarm"))
    .UseDockerExecutor()
    .AddJobQueue("default", queue =>
    {
        queue.Concurrency = 4;
        queue.Limits.MaxConcurrencyPerPartition = 1; // One script per user at a time.
    })
    .AddJob<Script, ScriptRunner>(job => job.Retry.MaxRetries = 2);

WebApplication app = builder.Build();
app.UseFileServer();

// Anyone can become a guest. Add a real sign-in, quotas and a disk limit before you expose this to a network.
app.MapPut("/guest", (ClaimsPrincipal user) =>
{
    string name = user.Identity?.Name ?? $"guest-{Guid.NewGuid():N}";
    return Results.SignIn(new ClaimsPrincipal(new ClaimsIdentity([new Claim(ClaimTypes.Name, name)], "Guest")));
});

RouteGroupBuilder api = app.MapGroup("/api").RequireAuthorization().DisableCookieRedirect();
api.AddEndpointFilter(
    async (context, next) =>
    {
        try
        {
            return await next(context);
        }
        catch (SwarmException e)
        {
            return Results.Text(e.Message, statusCode: StatusCodes.Status503ServiceUnavailable);
        }
    }
);

api.MapPost("/runs", async (Script script, HttpContext http, IJobClient jobs, ScriptRunner runner, CancellationToken stop) =>
{
    string id = $"script-{Guid.NewGuid():N}";
    await jobs.EnqueueAndWaitAsync(script, new() { UniqueKey = id, Partition = UserOf(http) }, stop);

    // The job has already run the script. Reusing the run ID fetches the output, which may be too large for a job result.
    return Describe(await runner.RunOnceAsync(id, script, stop));
});

api.MapPost("/sandbox", async (Script script, HttpContext http, SwarmClient swarm, CancellationToken stop) =>
{
    Sandbox sandbox = await swarm.Sandboxes.GetOrCreateAsync(UserOf(http), webServer, stop);
    var limits = new CommandOptions { Timeout = Script.Timeout, MaxOutputBytes = Script.MaxOutputBytes };
    return Describe(await sandbox.ExecAsync(["sh", "-c", script.Code], limits, stop));
});

api.MapDelete("/sandbox", async (HttpContext http, SwarmClient swarm, CancellationToken stop) =>
    await swarm.Sandboxes.RemoveAsync(UserOf(http), stop) ? "Your sandbox was deleted." : "You have no sandbox."
);

app.MapSandboxProxy("/site", UserOf, WebPort).RequireAuthorization().DisableCookieRedirect();

// Only an API key is accepted here, because anyone can get a guest cookie.
var apiKey = new AuthorizeAttribute { AuthenticationSchemes = ApiKeyHandler.Name };
app.MapMcp("/mcp/{conversation:maxlength(64)}").RequireAuthorization(apiKey).WithMetadata(new RequestSizeLimitAttribute(1024 * 1024));
app.MapDelete("/workspaces/{conversation:maxlength(64)}", async (HttpContext http, CancellationToken stop) =>
        await ToolsOf(http).RemoveWorkspaceAsync(stop) ? Results.NoContent() : Results.NotFound()
    )
    .RequireAuthorization(apiKey);
await app.RunAsync();

AgentTools ToolsOf(HttpContext http) =>
    new(http.RequestServices.GetRequiredService<SwarmClient>(), workspace, UserOf(http), (string)http.GetRouteValue("conversation")!);

static string UserOf(HttpContext http) => http.User.Identity!.Name!;

static string Describe(RunResult result)
{
    bool isTruncated = result.StandardOutput.IsTruncated || result.StandardError.IsTruncated;
    return $"{result}{(isTruncated ? " (output truncated)" : "")}\n\n{result.StandardOutput}{result.StandardError}";
}

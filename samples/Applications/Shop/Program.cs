// SPDX-License-Identifier: Apache-2.0
// './run.sh --embedded' starts three instances. To run on your own machines, set Swarm__Peers and Swarm__Secret in the environment.
using Microsoft.EntityFrameworkCore;
using Swarm.Jobs;
using Swarm.Runtime;
using Swarm.Samples.Shop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
ISwarmBuilder swarm = builder
    .Services.AddSwarmNode(builder.Configuration.GetSection("Swarm"))
    .AddJobQueue("default", queue => queue.Concurrency = 20)
    .AddJobQueue("payments", queue => queue.Limits.Rate = JobRate.PerSecond(20))
    .AddJob<SendMail, MailHandler>()
    .AddJob<StartBilling, Billing>()
    .AddJob<Charge, Billing>(job => job.Queue = "payments")
    .AddJob<EndBilling, Billing>()
    .AddKeyedWork<TenantSync>("tenant")
    .AddLocks();

// Optionally store orders in a database. All hosts must share it, so SQLite only works when they run on one machine.
string? database = builder.Configuration.GetConnectionString("Orders");
if (database is not null)
{
    builder.Services.AddDbContext<OrderDb>(db => db.UseSqlite(database));
    swarm.AddJobOutbox<OrderDb>();
}

builder.Services.AddSignalR().AddSwarmBackplane();
builder.Services.AddHealthChecks().AddSwarmNode();
builder.Services.AddHttpClient().AddServiceDiscovery().AddSwarmEndpoints();

// Suppress per-request logging.
builder
    .Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning)
    .AddFilter("Microsoft.EntityFrameworkCore", LogLevel.Warning)
    .AddFilter("System.Net.Http", LogLevel.Warning);
WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapSwarmProbes();
app.MapHub<LiveHub>("/live");
app.MapGet("/", () => Results.Content(LiveHub.Page, "text/html; charset=utf-8"));

// For the demo only: the shop has no authentication, so anyone who can reach the dashboard can view the cluster.
if (app.Configuration.GetValue<bool>("HasOpenDashboard"))
{
    app.MapSwarmDashboard().AllowAnonymous();
}

if (database is null)
{
    // The unique key makes the request idempotent, so a customer can retry it on another host.
    app.MapPost("/orders/{order}", async (int order, IJobClient jobs, CancellationToken stop) =>
        (await jobs.EnqueueAsync(new SendMail(order), new() { UniqueKey = $"mail-{order}" }, stop)).Id
    );
}
else
{
    // The lock keeps hosts from creating the tables concurrently.
    await using IClusterLock migration = await app.Services.GetRequiredService<IClusterLocks>().AcquireAsync("migration");
    await using AsyncServiceScope scope = app.Services.CreateAsyncScope();
    await scope.ServiceProvider.GetRequiredService<OrderDb>().Database.EnsureCreatedAsync(migration.Lost);
    app.MapPost("/orders/{order}", (int order, OrderDb db, CancellationToken stop) => db.PlaceAsync(order, stop));
}

// Each tenant chooses its billing schedule.
app.MapPut("/tenants/{name}/billing", (string name, string cron, IJobSchedules schedules, CancellationToken stop) =>
    schedules.SetAsync($"billing/{name}", cron, new StartBilling(name), cancellationToken: stop)
);
app.MapDelete("/tenants/{name}/billing", async (string name, IJobSchedules schedules, CancellationToken stop) =>
{
    await schedules.RemoveAsync($"billing/{name}", stop);
});

// The lock keeps concurrent imports from interleaving.
app.MapPut("/tenants", async (string[] names, IKeySet<TenantSync> tenants, IClusterLocks locks, CancellationToken stop) =>
{
    await using IClusterLock import = await locks.AcquireAsync("import", stop);
    await tenants.SetAsync(names, import.Lost);
});

// Any host can forward a request to the host that owns the tenant.
app.MapGet("/tenants/{name}", (string name, IKeySet<TenantSync> tenants, HttpClient http, CancellationToken stop) =>
    http.GetStringAsync(tenants.GetUri(name, $"/status?tenant={Uri.EscapeDataString(name)}"), stop)
);
app.MapGet("/status", (string tenant, IKeySet<TenantSync> tenants) =>
    tenants.FindLocal(tenant) is { } sync ? Results.Text(sync.Status) : Results.StatusCode(StatusCodes.Status421MisdirectedRequest)
);
await app.RunAsync();

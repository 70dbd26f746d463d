// SPDX-License-Identifier: Apache-2.0
// './run.sh --embedded' starts this application three times. On your machines, set the variables Swarm__Peers and Swarm__Secret.
using Swarm.Hosting;
using Swarm.Samples.Shop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder
    .Services.AddSwarmNode(builder.Configuration.GetSection("Swarm"))
    .AddJobQueue<SendMail, MailHandler>(queue => queue.Concurrency = 20)
    .AddKeyedWork<TenantSync>("tenant")
    .AddLocks();
builder.Services.AddHealthChecks().AddSwarmNode();
builder.Services.AddHttpClient().AddServiceDiscovery().AddSwarmEndpoints();

// The address of a host that has gone does not respond at all. After this time, a request goes to the next owner of its tenant.
builder.Services.ConfigureHttpClientDefaults(http =>
    http.UseSocketsHttpHandler((handler, _) => handler.ConnectTimeout = TimeSpan.FromSeconds(2))
);

// Otherwise each request writes several lines.
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning).AddFilter("System.Net.Http", LogLevel.Warning);
WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapSwarmProbes();

// The id makes the job idempotent, so a customer can repeat it on another host.
app.MapPost("/orders/{order}", async (int order, IJobClient jobs, CancellationToken stop) =>
    (await jobs.EnqueueAsync(new SendMail(order), new() { Id = $"mail-{order}" }, stop)).Id
);

// The lock prevents that two imports mix their lists.
app.MapPut("/tenants", async (string[] names, IKeySet<TenantSync> tenants, IClusterLocks locks, CancellationToken stop) =>
{
    await using IClusterLock import = await locks.AcquireAsync("import", stop);
    await tenants.SetAsync(names, import.Lost);
});

// Any host can ask the owner of a tenant.
app.MapGet("/tenants/{name}", (string name, IKeySet<TenantSync> tenants, HttpClient http, CancellationToken stop) =>
    http.GetStringAsync(tenants.GetUri(name, $"/status?tenant={Uri.EscapeDataString(name)}"), stop)
);
app.MapGet("/status", (string tenant, IKeySet<TenantSync> tenants) =>
    tenants.FindLocal(tenant) is { } sync ? Results.Text(sync.Status) : Results.StatusCode(StatusCodes.Status421MisdirectedRequest)
);
await app.RunAsync();

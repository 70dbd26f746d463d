// SPDX-License-Identifier: Apache-2.0
using Microsoft.EntityFrameworkCore;
using Swarm.Upgrade.Host;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddSimpleConsole(static console => console.SingleLine = true);
string files = builder.Configuration["Files"]!;
builder.Services.AddSingleton(new Journal(files)).AddScoped<StoredData>();
#if !BASELINE_efafaf4db
builder.Services.AddScoped<StoredSnapshots>();
#endif
var swarm = builder.Services.AddSwarmNode(builder.Configuration.GetSection("Swarm"));
if (builder.Configuration["DOCKER_HOST"] is { Length: > 0 })
{
    swarm.UseDockerExecutor();
}

if (builder.Configuration.GetValue<bool>("Work"))
{
    swarm
        .AddJob<Mail, Handler>("mail", static job => job.Retry.Delays = [TimeSpan.FromDays(1)])
        .AddJob<Invoice, Handler>("invoice")
        .AddJob<Import, Handler>("import")
        .AddSchedule<Handler>("nightly", "0 3 1 1 *")
        .AddKeyedWork<Tenant>("tenant")
        .AddLocks()
        .AddSharedDataProtection()
        .AddReconciler<Publisher, PageSpec, PageStatus>(Publisher.Pages);
}

if (builder.Configuration["Databases"] is { } databases)
{
    builder.Services.AddDbContext<ShopDb>(db => db.UseSqlite($"Data Source={databases}/shop.db"));
    swarm.AddJobOutbox<ShopDb>();
    builder
        .Services.AddRaftGroup("billing", group =>
        {
            group.Directory = $"{databases}/billing";
            group.Node.SnapshotEntries = 20;
        })
        .AddStateMachine<Counter, Add, long>();
}

builder.Services.AddHealthChecks().AddSwarmNode();
await using WebApplication app = builder.Build();
if (builder.Configuration.GetValue<bool>("FillOutbox"))
{
    // The host never starts, so no relay takes the rows.
    await using AsyncServiceScope scope = app.Services.CreateAsyncScope();
    await scope.ServiceProvider.GetRequiredService<StoredData>().FillOutboxAsync();
    return;
}

app.UseDeveloperExceptionPage();
app.MapSwarmProbes();
app.MapPost("/token", static async (SwarmClient client) => (await client.Clusters.ResolveAsync("default")).RootCa.JoinTokens.Worker);
app.MapPost("/write", static (StoredData data) => data.WriteAsync());
app.MapPost("/describe", static (StoredData data) => data.DescribeAsync());
app.MapPost("/restore/{name}", static (StoredData data, string name) => data.RestoreAsync(name));
app.MapPost("/use/backed-up", static (StoredData data) => data.UseBackedUpAsync());
app.MapPost("/use/local", static (StoredData data) => data.UseLocalAsync());
app.MapPost("/mail/{to}", static (IJobClient jobs, string to) => jobs.EnqueueAsync(new Mail(to), new() { UniqueKey = to }));
app.MapPost("/import", static (IJobClient jobs) => jobs.EnqueueAsync(new Import()));
app.MapPost("/workspace/{id}", static (StoredData data, string id, string script, bool suspend) =>
    data.UseWorkspaceAsync(id, script, suspend)
);
#if !BASELINE_efafaf4db
app.MapPost("/write/snapshots", static (StoredSnapshots snapshots) => snapshots.WriteAsync());
app.MapPost("/use/snapshots", static (StoredSnapshots snapshots) => snapshots.UseAsync());
#endif
await app.RunAsync();

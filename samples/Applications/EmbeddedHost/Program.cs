// SPDX-License-Identifier: Apache-2.0
using EmbeddedHost;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Hosting;

// Start three instances (see README.md for the commands). On separate machines, only Peers and Secret are required.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
string name = builder.Configuration["node-name"] ?? "one";
builder
    .Services.AddSwarmNode(node =>
    {
        node.Peers = (builder.Configuration["peers"] ?? "127.0.0.1:4301,127.0.0.1:4302,127.0.0.1:4303").Split(',');
        node.Secret = builder.Configuration["Cluster:Secret"];

        // Instances that share a machine each need a different name, port and directory.
        node.Hostname = name;
        node.Addresses.Listen = builder.Configuration["listen"] ?? "127.0.0.1:4301";
        node.StateDirectory = Path.GetFullPath(Path.Combine(builder.Configuration["cluster-dir"] ?? "embedded", name));
    })
    .AddReplicated<Greeter>("greeter", replicas: 6)
    .AddLeaderOnly<Bookkeeper>();
builder.Services.AddHealthChecks().AddSwarmNode();
builder.Services.AddServiceDiscovery().AddSwarmEndpoints();
builder.Services.ConfigureHttpClientDefaults(http => http.AddServiceDiscovery());

// Suppress per-request logging.
builder.Logging.AddFilter("Microsoft.AspNetCore", LogLevel.Warning).AddFilter("System.Net.Http", LogLevel.Warning);

WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/hello", () => $"hello from {name}");
app.MapGet("/greeter", (IHttpClientFactory http, CancellationToken stop) =>
    http.CreateClient().GetStringAsync(new Uri("http://greeter/hello"), stop)
);
app.MapGet("/managers", (SwarmNode node) =>
    string.Join('\n', node.GetVotingManagers().Select(m => $"{m.Addr} {(m.Leader ? "leader" : "follower")}"))
);
app.MapGet("/tasks", async (SwarmClient cluster, CancellationToken stop) =>
    string.Join(
        '\n',
        (await cluster.Tasks.ListAsync(cancellationToken: stop)).Select(t => $"{t.ServiceAnnotations.Name} {t.Status.State} on {t.NodeId}")
    )
);
await app.RunAsync();

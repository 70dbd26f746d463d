// SPDX-License-Identifier: Apache-2.0
using EmbeddedHost;
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Hosting;
using Swarm.Runtime;
using Swarm.Runtime.Process;
using Swarm.Specs;

// Run: EmbeddedHost --node-name one --cluster-dir DIR --urls http://127.0.0.1:5001
// Then start two more with --node-name two and --node-name three, each with its own --urls.
WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
string name = builder.Configuration["node-name"] ?? "one";
string home = Path.GetFullPath(builder.Configuration["cluster-dir"] ?? "embedded");
string manager = builder.Configuration["manager"] ?? "127.0.0.1:4300";

builder.Services.AddHealthChecks().AddSwarmNode();
builder.Services
    .AddSwarmNode(node =>
    {
        node.Hostname = name;
        node.StateDirectory = Path.Combine(home, name);
        node.Listen = manager;
        node.JoinFile = Path.Combine(home, "cluster.join");
        node.FirstNode = "one";
    })
    .AddWork<Greeter>("greeter", replicas: 3)
    .UseInProcessExecutor(work => work.Register("watcher", Work.WatchAsync))
    .UseProcessExecutor(process =>
    {
        process.StateDirectory = Path.Combine(home, name, "process");
        process.DefaultUser = Environment.UserName;       // other users may not be able to enter the home directory
    })
    .DeclareService(Service.Replicated("watcher").Work("watcher").Constraint("node.role==manager"))
    .DeclareService(Service.Replicated("sleeper", 2).Process("sleep", "1000000"));

WebApplication app = builder.Build();
app.MapHealthChecks("/health");
app.MapGet("/node", (SwarmNode node) => $"{name} {node.Status.Phase} {node.Status.Role}");
app.MapGet("/tasks", async (SwarmClient cluster, CancellationToken stop) => string.Join(
    '\n', (await cluster.Tasks.ListAsync(cancellationToken: stop)).Select(t => $"{t.ServiceAnnotations.Name} {t.Status.State} on {t.NodeId}")));
await app.RunAsync();

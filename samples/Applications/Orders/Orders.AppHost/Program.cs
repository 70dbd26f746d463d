// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

// Run from this directory: dotnet run -- --operation publish --step deploy
// The aspire CLI works only with projects that use Aspire.Hosting.AppHost. Set SWARM_CLIENT or SWARM_SOCKET to select the cluster.
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
builder.AddSwarmEnvironment("orders");

IResourceBuilder<RedisResource> cache = builder.AddRedis("cache");
builder.AddDotnetProject("worker", "../Orders.Worker/Orders.Worker.csproj").WithReference(cache).WaitFor(cache);

// A new task receives no traffic until its probe succeeds, so requests don't fail during an update.
builder
    .AddDotnetProject("web", "../Orders.Web/Orders.Web.csproj")
    .WithReference(cache)
    .WaitFor(cache)
    .WithHttpEndpoint(port: 8080)
    .WithExternalHttpEndpoints()
    .WithHttpProbe(ProbeType.Readiness, "/health")
    .WithReplicas(2);

await builder.Build().RunAsync();

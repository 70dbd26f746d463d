// SPDX-License-Identifier: Apache-2.0
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;

// Run in this directory: dotnet run -- --operation publish --step deploy
// The command aspire needs a project with the SDK Aspire.AppHost.Sdk. The variable SWARM_CLIENT or SWARM_SOCKET selects the cluster.
IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(args);
builder.AddSwarmEnvironment("orders");

IResourceBuilder<RedisResource> cache = builder.AddRedis("cache");
builder.AddProject("worker", "../Orders.Worker/Orders.Worker.csproj").WithReference(cache).WaitFor(cache);

// The cluster uses a new task only after its first successful probe. So no request fails during an update.
builder
    .AddProject("web", "../Orders.Web/Orders.Web.csproj")
    .WithReference(cache)
    .WaitFor(cache)
    .WithHttpEndpoint(port: 8080)
    .WithExternalHttpEndpoints()
    .WithHttpProbe(ProbeType.Readiness, "/health")
    .WithReplicas(2);

await builder.Build().RunAsync();

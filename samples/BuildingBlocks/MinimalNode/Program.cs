// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

// Accepts the basic flags of swarmd, so it can stand in for it in the ./run.sh walkthrough.
HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.Configuration.AddCommandLine(
    args,
    new Dictionary<string, string>
    {
        ["--state-dir"] = "Swarm:StateDirectory",
        ["--hostname"] = "Swarm:Hostname",
        ["--listen-remote-api"] = "Swarm:Addresses:Listen",
        ["--listen-control-api"] = "Swarm:Addresses:ControlSocket",
        ["--join-addr"] = "Swarm:Cluster:JoinAddress",
        ["--join-token"] = "Swarm:Cluster:JoinToken",
    }
);

builder
    .Services.AddSwarmNodeCore(builder.Configuration.GetSection("Swarm"))
    .UseProcessExecutor(process => process.DefaultUser = builder.Configuration["process-user"] ?? process.DefaultUser);

await builder.Build().RunAsync();

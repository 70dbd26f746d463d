// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Hosting;
using Swarm.Runtime;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("Yarp", LogLevel.Warning);
builder.Logging.AddSimpleConsole(static console =>
{
    console.SingleLine = true;
    console.TimestampFormat = "HH:mm:ss.fff ";
});
ISwarmBuilder node = builder
    .Services.AddSwarmNode(builder.Configuration.GetSection("Swarm"))
    .UseDockerExecutor(docker => docker.CallTimeout = builder.Configuration.GetValue("DockerCallTimeout", docker.CallTimeout));
if (builder.Configuration.GetValue("HasLocks", false))
{
    node.AddLocks();
}

builder.Services.AddHealthChecks().AddSwarmNode();

WebApplication app = builder.Build();
app.UseDeveloperExceptionPage();
app.MapSwarmProbes();
app.MapGet("/leader", (SwarmNode node) => node.Manager?.Writer.LeadingTerm > 0);
app.MapGet("/voters", (SwarmNode node) => node.GetVotingManagers().Count);
app.MapSandboxProxy("/echo", static _ => "echo", port: 80).AllowAnonymous();
app.MapPost("/run", (RunRequest request, SwarmClient swarm) =>
{
    ContainerRunBuilder run = RunBuilder
        .Image(request.Image)
        .Command("sh", "-c", request.Script)
        .Container(c => c.Bind(request.Shared, "/shared"))
        .Limit(memory: "64m")
        .Input(request.Input)
        .File("/in", request.Input)
        .Collect("/data/out");

    // Only these deadlines remove a run that has no ID once its caller is dead.
    TimeSpan deadline = TimeSpan.FromSeconds(45);
    return swarm.RunAsync(request.Id is null ? run.StartTimeout(deadline).KeepResult(deadline) : run, new RunOptions { Id = request.Id });
});
app.Run();

internal sealed record RunRequest(string? Id, string Image, string Script, string Shared, byte[] Input);

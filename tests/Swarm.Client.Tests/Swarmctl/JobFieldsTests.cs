// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Core;
using Swarm.Hosting;
using Swarm.Samples.Swarmctl;

namespace Swarm.Client.Tests.Swarmctl;

/// <summary>Tests the output of <c>service inspect</c> for a job of an application.</summary>
public sealed class JobFieldsTests : IDisposable
{
    private readonly string _home = Directory.CreateTempSubdirectory("job-").FullName;

    public void Dispose() => Directory.Delete(_home, recursive: true);

    [Fact]
    public async Task Inspect_JobOfAHostProgram_ShowsItsLastRuns()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder
            .Services.AddFixedIds()
            .AddSwarmNode(node => node.StateDirectory = Path.Combine(_home, "node"))
            .AddJob<Import>("import", retries: 0);
        using IHost host = builder.Build();
        await host.StartAsync(cancel);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();
        await client.Jobs.RunAsync("import", "march", cancel).WaitAsync(TestLimits.Hang, cancel);
        await Assert.ThrowsAsync<SwarmException>(() => client.Jobs.RunAsync("import", "", cancel).WaitAsync(TestLimits.Hang, cancel));
        using var output = new StringWriter { NewLine = "\n" };

        await App.RunAsync(
            new Cli(output, output, TimeProvider.System, _ => client, live: false),
            ["service", "inspect", "import"],
            cancel
        );
        await host.StopAsync(cancel);

        Assert.Matches(
            " History +: run 1 started at .* failed after .*no file\n History +: run 0 started at .* completed after ",
            output.ToString()
        );
    }

    private sealed class Import(JobContext job) : BackgroundService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
            job.Argument.Length > 0 ? Task.CompletedTask : throw new InvalidOperationException("no file");
    }
}

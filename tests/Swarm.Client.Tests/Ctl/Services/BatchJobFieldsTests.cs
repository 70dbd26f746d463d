// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the <c>service inspect</c> output for an application's batch job.</summary>
public sealed class BatchJobFieldsTests : IDisposable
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
            .UseInProcessExecutor(static executor =>
                executor.Register("import", static (task, _) =>
                    task.Task.GetRun() == 0 ? Task.CompletedTask : throw new InvalidOperationException("no file")
                )
            );
        using IHost host = builder.Build();
        await host.StartAsync(cancel);
        SwarmClient client = host.Services.GetRequiredService<SwarmClient>();
        ServiceHandle job = await client.Services.CreateAsync(
            ServiceBuilder.ReplicatedBatchJob("import").Work("import").NeverRestart(),
            cancel
        );
        await job.WaitAsync().WaitAsync(TestLimits.Hang, cancel);
        job = await client.Services.EditAsync(job.Id, static spec => spec.Task.ForceUpdate++, cancel);
        await Assert.ThrowsAsync<SwarmException>(() => job.WaitAsync().WaitAsync(TestLimits.Hang, cancel));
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
}

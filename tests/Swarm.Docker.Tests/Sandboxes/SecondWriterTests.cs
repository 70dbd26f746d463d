// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.SandboxLab;

namespace Swarm.Docker.Tests.Sandboxes;

/// <summary>A database outlives its node, so a node with another state directory can meet it on the same engine.</summary>
public sealed class SecondWriterTests
{
    [Fact]
    [Level(TestLevel.Smoke)]
    public Task Database_OfAnotherStateDirectory_BlocksItsVolumeUntilItIsStopped() =>
        RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync();
            EmbeddedApplication first = await lab.StartApplicationAsync(engine);
            EmbeddedApplication second = await lab.StartApplicationAsync(engine);
            ServiceBuilder database = ServiceBuilder
                .Replicated("db")
                .Image(Image)
                .Container(static c => c.Command("sh", "-c", "trap exit TERM; sleep 100000 & wait").Volume("rows", "/data"));
            ServiceHandle old = await first.Client.Services.CreateAsync(database);
            await old.WaitAsync();

            await second.Client.Services.CreateAsync(database);

            await Eventually.TrueAsync("the second database is rejected", async () =>
                (await second.Client.Tasks.ListAsync()).Any(static task =>
                    task.Status.Err.Contains("docker stop", StringComparison.Ordinal)
                )
            );
            await old.RemoveAsync();
            await Eventually.TrueAsync("the second database runs", async () =>
                (await second.Client.Tasks.ListAsync()).Any(static task => task.Status.State == Api.TaskState.Running)
            );
        });
}

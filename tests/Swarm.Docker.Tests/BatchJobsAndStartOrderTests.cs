// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests;

/// <summary>Tests batch jobs and service start order with containers on three engines.</summary>
[Collection(BehaviorCluster.Name)]
public sealed class BatchJobsAndStartOrderTests(BehaviorCluster cluster) : IAsyncLifetime
{
    private readonly DirectoryInfo _place = Directory.CreateTempSubdirectory("swarm-order-");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await cluster.RestoreAsync();
        _place.Delete(recursive: true);
    }

    [Fact]
    public async Task Job_ContainersEndWithoutAnError_CompletesOnce()
    {
        ServiceHandle import = await cluster.Client.Services.CreateAsync(
            ServiceBuilder
                .ReplicatedBatchJob("import", completions: 5, maxConcurrent: 2)
                .Image(PrivateEngine.Image)
                .Container(static c => c.Command("sh", "-c", "exit 0"))
        );

        ServiceProgress done = await import.WaitAsync(new ServiceWaitOptions { Timeout = TestLimits.Hang });

        Assert.Equal((5UL, 5UL), (done.Updated, done.Desired));
        ulong[] slots = [.. (await ListAsync("import")).Select(static t => t.Slot).Order()];
        Assert.Equal([0, 1, 2, 3, 4], slots);
    }

    [Fact]
    public async Task StartAfter_DatabaseBecomesHealthy_StartsThePreparedContainers()
    {
        await cluster.Client.Services.CreateAsync(ServiceBuilder.Replicated("web", 3).Image(PrivateEngine.Image).StartAfter("database"));
        await cluster.Client.Services.CreateAsync(
            ServiceBuilder
                .Replicated("database")
                .Image(PrivateEngine.Image)
                .Configure(spec =>
                {
                    spec.Task.Container.Mounts.Add(
                        new Mount
                        {
                            Type = Mount.Types.Type.Bind,
                            Source = _place.FullName,
                            Target = "/place",
                        }
                    );
                    spec.Task.Container.Healthcheck = new HealthConfig
                    {
                        Test = { "CMD", "test", "-e", "/place/healthy" },
                        Interval = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(200)),
                        Retries = 10_000,
                    };
                })
        );
        await Eventually.TrueAsync("the database starts, and the containers of the other service are prepared", async () =>
            await ListAsync("database") is [{ Status.State: TaskState.Starting }]
            && (await ListAsync("web")).Count(static t => t.Status.State == TaskState.Ready) == 3
        );

        await File.WriteAllTextAsync(Path.Combine(_place.FullName, "healthy"), "yes", TestContext.Current.CancellationToken);

        await cluster.WaitUntilAsync("all containers run", static v => v.Running.Count == 4);
        Assert.Equal(3, (await ListAsync("web")).Count);
    }

    private async Task<IReadOnlyList<ClusterTask>> ListAsync(string service)
    {
        string id = (await cluster.Client.Services.ResolveAsync(service)).Id;
        return await cluster.Client.Tasks.ListAsync(new() { ServiceIds = { id } });
    }
}

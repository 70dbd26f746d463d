// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Client;
using Swarm.Testing;

namespace Load.Sweep;

/// <summary>Steps in a cluster that stores many snapshots. Its containers are fakes, so that the engine's cost hides nothing.</summary>
internal sealed class SnapshotSteps(SweepTable table)
{
    private const int PerWorkspace = 100;
    private const int Requests = 500;
    private const int Sweeps = 3;

    private static readonly SandboxBuilder Workspace = Sandbox.Image("app").SuspendWhenIdle(TimeSpan.FromHours(1));

    public async Task RunAsync(int count)
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            new TestClusterOptions { Workers = 1, ConfigureNode = static n => n.UseFakeImage("app", static p => p.RunUntilKilledAsync()) }
        );
        SwarmClient client = cluster.Client;

        // A cluster takes at most 10,000 snapshots in ten minutes, so most are imported.
        await MeasureAsync("import and copy snapshots", count, async () =>
        {
            await Parallel.ForAsync(1, count / PerWorkspace, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (i, token) =>
            {
                Sandbox full = await SuspendAsync(client, $"full-{i}");
                using var export = new MemoryStream();
                await client.Snapshots.ExportAsync(await full.SnapshotAsync(cancellationToken: token), export, token);
                for (int stored = 1; stored < PerWorkspace; stored++)
                {
                    export.Position = 0;
                    await client.Snapshots.ImportAsync(export, token);
                }

                await full.RemoveAsync(token);
            });

            // Otherwise, the copies would count toward the next steps.
            while ((await client.Snapshots.ListAsync()).Any(static snapshot => snapshot.NodeIds.Count < 2))
            {
                await Task.Delay(TimeSpan.FromSeconds(1));
            }
        });
        await MeasureAsync("list all snapshots", count, () => client.Snapshots.ListAsync());

        // These do the same work at both sizes, so their growth should be 1.
        Sandbox box = await SuspendAsync(client, "box");
        await RepeatAsync("take and remove one more", Requests, async () =>
            await client.Snapshots.RemoveAsync((await box.SnapshotAsync()).Id)
        );
        await RepeatAsync("list one workspace's", Requests, () => client.Snapshots.ListAsync("full-1"));
        await RepeatAsync("sweep a removed workspace's", Sweeps, async () =>
        {
            await (await SuspendAsync(client, "swept")).RemoveAsync();
            while ((await client.Snapshots.ListAsync("swept")).Count > 0)
            {
                await Task.Delay(TimeSpan.FromMilliseconds(200));
            }
        });
    }

    private static async Task<Sandbox> SuspendAsync(SwarmClient client, string id)
    {
        Sandbox box = await client.Sandboxes.GetOrCreateAsync(id, Workspace);
        await box.Files.WriteAsync("/notes", id);
        await box.SuspendAsync();
        return box;
    }

    private Task MeasureAsync(string step, int items, Func<Task> run) => table.MeasureAsync(step, "C#", items, run);

    private Task RepeatAsync(string step, int times, Func<Task> run) => MeasureAsync(step, times, async () =>
        {
            for (int i = 0; i < times; i++)
            {
                await run();
            }
        });
}

// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Microsoft.Extensions.Hosting;
using Swarm.Tests.Engines;

namespace Load.Sweep;

/// <summary>Times each feature through each interface, on random inputs, to find costs that grow faster than the work.</summary>
internal static class SweepScenario
{
    /// <param name="swarmd">The daemon's path.</param>
    /// <param name="swarmctl">The CLI's path.</param>
    /// <param name="only">The features to measure. Empty for all.</param>
    /// <param name="state">A directory for the embedded node.</param>
    /// <param name="stop">Ends the sweep after the current pass.</param>
    public static async Task RunAsync(string swarmd, string swarmctl, string[] only, string state, CancellationToken stop)
    {
        int seed = Environment.GetEnvironmentVariable("SWARM_SEEDS") is { } text ? int.Parse(text, null) : Random.Shared.Next();
        var random = new Random(seed);
        Console.WriteLine($"SWARM_SEEDS={seed}\n");
        SweepTable.PrintHeader();

        await using (PrivateEngine engine = await PrivateEngine.StartAsync(cancellationToken: stop))
        await using (var node = new SweepNode(swarmd, swarmctl, engine.Endpoint))
        {
            await node.StartAsync();
            var table = new SweepTable(node.Process);
            var objects = new ObjectSteps(node, table, random);
            var containers = new ContainerSteps(node, table, random);
            await SweepAsync(table, "services", 300, objects.ServicesAsync);
            await SweepAsync(table, "secrets", 300, objects.SecretsAsync);
            await SweepAsync(table, "stacks", 100, objects.StacksAsync);
            await SweepAsync(table, "resources", 300, objects.ResourcesAsync);
            await SweepAsync(table, "logs", 1_000, containers.LogsAsync);
            await SweepAsync(table, "files", 300, containers.FilesAsync);
            await SweepAsync(table, "commands", 50, containers.CommandsAsync);
        }

        using IHost host = JobSteps.CreateHost(state);
        using Process self = Process.GetCurrentProcess();
        await host.StartAsync(stop);
        var own = new SweepTable(self);
        await SweepAsync(own, "jobs", 1_000, new JobSteps(host.Services, own, random).RunAsync);
        await host.StopAsync(CancellationToken.None);
        await SweepAsync(own, "snapshots", 2_000, new SnapshotSteps(own).RunAsync);

        async Task SweepAsync(SweepTable rows, string feature, int usual, Func<int, Task> run)
        {
            foreach (int size in only.Length == 0 || only.Contains(feature) ? (int[])[usual, usual, usual, usual * SweepTable.Factor] : [])
            {
                stop.ThrowIfCancellationRequested();
                await run(size);
            }

            rows.Print();
        }
    }
}

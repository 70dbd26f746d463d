// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using Swarm.Api;
using Swarm.Client;
using Swarm.Docker.Tests.Sandboxes;
using static Swarm.Docker.Tests.Sandboxes.LabHosts;
using static Swarm.Docker.Tests.Snapshots.LabData;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Empties a host with one drain, and then replaces the whole cluster from a backup. No host has root.</summary>
[Needs("docker", "setpriv", Postgres.Programs)]
public sealed class RetiredHostTests
{
    private const string Describe = """
        cat /built; test ! -e /bin/yes
        find /work /data /home -type f | sort | while read -r f; do stat -c '%n %a %u %Y' $f; md5sum $f; done
        """;

    private static readonly ParallelOptions Concurrency = new() { MaxDegreeOfParallelism = 4 };

    /// <summary>Set <c>SWARM_WORKSPACES</c> for another size.</summary>
    [Fact]
    public Task DatabaseAndWorkspaces_SurviveTheirHost_AndThenTheirCluster() =>
        SandboxLab.RunAsync(
            static async lab =>
            {
                ApplicationProcess[] hosts = await StartHostsAsync(lab, isRoot: false);
                (ApplicationProcess retired, ApplicationProcess[] others) = (hosts[0], hosts[1..]);
                SwarmClient swarm = others[0].Client;
                await Postgres.InstallAsync(lab, hosts);
                await retired.Engine.BuildImageAsync();
                await Task.WhenAll(others.Select(host => swarm.SetAvailabilityAsync(host.Name, NodeSpec.Types.Availability.Pause)));
                await Postgres.StartAsync(swarm);
                string rows = await Postgres.InsertAsync([retired], 100_000);
                ConcurrentDictionary<string, string> files = await CreateWorkspacesAsync(swarm);
                await Task.WhenAll(others.Select(host => swarm.SetAvailabilityAsync(host.Name, NodeSpec.Types.Availability.Active)));
                Log("created");

                string nodeId = (await swarm.Nodes.ResolveAsync(retired.Name)).Id;
                DrainResult drained = await swarm.Drains.RunAsync([nodeId], new() { MoveData = true });
                Assert.Empty(drained.Warnings);
                Log("drained");
                await lab.DestroyAsync(retired);
                await FindLeaderAsync(others);
                await swarm.Nodes.UpdateAsync(nodeId, static spec => spec.DesiredRole = NodeRole.Worker);
                await Eventually.TrueAsync("the node is a worker, and down", async () =>
                    await swarm.Nodes.ResolveAsync(nodeId) is { Role: NodeRole.Worker, Status.State: NodeStatus.Types.State.Down }
                );
                await swarm.Nodes.RemoveAsync(nodeId);
                await Postgres.VerifyAsync(others, rows);
                await VerifyAsync(swarm, files);
                Log("verified");

                rows = await Postgres.InsertAsync(others, 100);
                var key = new BackupKey("the key of this test, which protects nothing");
                await swarm.Backups.SaveAsync(lab.PathOf("backup"), new() { Key = key, WithData = true });
                Log("backed up");
                await lab.DestroyAsync(others[0]);
                await lab.DestroyAsync(others[1]);
                ApplicationProcess[] replacements = await StartHostsAsync(lab, "new", isRoot: false);
                await Postgres.InstallAsync(lab, replacements);
                RestoreSummary restored = await replacements[0].Client.Backups.RestoreAsync(lab.PathOf("backup"), new() { Key = key });
                Assert.Empty(restored.MissingData);
                Log("restored");
                await Postgres.VerifyAsync(replacements, rows);
                await VerifyAsync(replacements[1].Client, files);
                Log("verified");
            },
            TestLimits.LongRun
        );

    private static void Log(string step) =>
        TestContext.Current.TestOutputHelper!.WriteLine($"{TimeProvider.System.GetUtcNow():HH:mm:ss} {step}");

    // Every fifth has a named volume, and every second is left running.
    private static async Task<ConcurrentDictionary<string, string>> CreateWorkspacesAsync(SwarmClient swarm)
    {
        const string Write = """
            mkdir -p /home; rm /bin/yes
            for d in /work /data /home; do head -c 50000 /dev/urandom >$d/random; echo $RANDOM >$d/private; chmod 600 $d/private; done
            """;
        var files = new ConcurrentDictionary<string, string>();
        await Parallel.ForAsync(0, SuspensionTests.GetCount("SWARM_WORKSPACES", 50), Concurrency, async (i, token) =>
        {
            SandboxBuilder spec = i % 5 == 0 ? Workspace.Container(c => c.Volume($"home-{i}", "/home")) : Workspace;
            Sandbox box = await swarm.Sandboxes.GetOrCreateAsync($"box-{i}", spec, token);
            files[box.Id] = await box.ShellAsync($"{Write}\n{Describe}");
            Assert.Equal(13, files[box.Id].Count('\n'));
            await (i % 2 == 0 ? box.SuspendAsync(token) : Task.CompletedTask);
        });
        return files;
    }

    // Each also gets another file, so that the next check can't pass with an older snapshot.
    private static Task VerifyAsync(SwarmClient swarm, ConcurrentDictionary<string, string> files) =>
        Parallel.ForEachAsync(files.Keys, Concurrency, async (id, token) =>
        {
            Sandbox box = (await swarm.Sandboxes.FindAsync(id, token))!;
            Assert.Equal(files[id], await box.ShellAsync(Describe));
            files[id] = await box.ShellAsync($"echo $RANDOM | tee -a /work/more >>/home/more\n{Describe}");
        });
}

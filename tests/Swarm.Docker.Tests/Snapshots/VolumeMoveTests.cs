// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;
using static Swarm.Docker.Tests.Sandboxes.LabHosts;
using static Swarm.Docker.Tests.Snapshots.LabData;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Moves the volume of a running PostgreSQL between three hosts without root.</summary>
[Needs("docker", "setpriv", Postgres.Programs)]
public sealed class VolumeMoveTests
{
    [Fact]
    public Task Volume_OfARunningService_CanBeMovedExportedImportedMeasuredAndRemoved() =>
        SandboxLab.RunAsync(static async lab =>
        {
            // The move goes from the installed engine to a current one, or back, and then the other way.
            ApplicationProcess[] hosts = await StartHostsAsync(lab, isRoot: false, engine: static (i, engine) =>
                engine.IsInstalled = i == 0
            );
            SwarmClient swarm = hosts[2].Client;
            string rows = await StartDatabaseAsync(lab, hosts, 10_000);
            foreach (ApplicationProcess target in await Postgres.VerifyAsync(hosts, rows) == hosts[0] ? [hosts[1], hosts[0]] : hosts[..2])
            {
                await swarm.Volumes.MoveAsync(Postgres.Volume, target.Name);
                Assert.Same(target, await Postgres.VerifyAsync(hosts, rows));
                await WaitForNoCopiesAsync(hosts, target);
            }

            await using (FileStream file = File.Create(lab.PathOf("export.tar")))
            {
                await swarm.Volumes.ExportAsync(Postgres.Volume, file);
            }

            const string Repack =
                "cd $0; mkdir unpacked; tar -C unpacked -xpf export.tar; tar -C unpacked -cf repacked.tar .; du -sb unpacked";
            ToolResult repacked = (await Tool.RunProgramAsync("bash", null, "-ec", Repack, lab.PathOf("."))).Succeeded();
            Assert.Equal("", repacked.Error);
            Assert.NotEqual(rows, await Postgres.InsertAsync(hosts, 1));
            await using (FileStream file = File.OpenRead(lab.PathOf("repacked.tar")))
            {
                await swarm.Volumes.ImportAsync(Postgres.Volume, file);
            }

            await Postgres.VerifyAsync(hosts, rows);
            long size = long.Parse(repacked.Output.Split('\t')[0], provider: null);
            Assert.InRange(Assert.Single(await swarm.Volumes.MeasureAsync()).Size ?? 0, size * 8 / 10, size * 12 / 10);

            await Assert.ThrowsAsync<SwarmException>(() => swarm.Volumes.RemoveLocalAsync(Postgres.Volume));
            await swarm.Services.RemoveAsync("db");
            Assert.True(await swarm.Volumes.RemoveLocalAsync(Postgres.Volume));
            await lab.WaitForNoLeftoversAsync(swarm);
            await WaitForNoLayersAsync(hosts);
        });

    [Fact]
    public Task Move_WhileHostsAndEnginesAreKilled_LeavesOneDatabaseWithAllRows() =>
        SandboxLab.RunAsync(
            static async lab =>
            {
                ApplicationProcess[] hosts = await StartHostsAsync(lab, isRoot: false);
                string rows = await StartDatabaseAsync(lab, hosts, 200_000);
                (string Victim, DataStep Step)[] faults =
                [
                    ("source", DataStep.Reading),
                    ("target", DataStep.Writing),
                    ("target until the move has failed", DataStep.Writing),
                    ("leader", DataStep.Copying),
                    ("source engine", DataStep.Reading),
                    ("target engine", DataStep.Writing),
                ];
                foreach ((string victim, DataStep step) in faults)
                {
                    ApplicationProcess source = (await Postgres.FindAsync(hosts)).Host;
                    ApplicationProcess leader = hosts[await FindLeaderAsync(hosts)];
                    ApplicationProcess target = hosts.Where(host => host != source).MinBy(host => host == leader)!;
                    ApplicationProcess killed =
                        victim == "leader" ? leader
                        : victim.StartsWith('s') ? source
                        : target;
                    var watcher = new StepWatcher(step);
                    Task move = hosts
                        .First(host => host != killed)
                        .Client.Volumes.MoveAsync(Postgres.Volume, target.Name, new() { Progress = watcher });
                    await await Task.WhenAny(watcher.Reached, move);

                    bool isEngine = victim.EndsWith("engine", StringComparison.Ordinal);
                    await (isEngine ? killed.Engine.KillAsync() : killed.KillAsync());
                    if (victim.EndsWith("failed", StringComparison.Ordinal))
                    {
                        await Assert.ThrowsAsync<SwarmException>(() => move);
                        Assert.Same(source, await Postgres.VerifyAsync(hosts, rows));
                    }

                    await (isEngine ? RestartEngineAsync(killed) : killed.StartAsync(AsNobody));
                    Exception? error = await Record.ExceptionAsync(() => move);

                    TestContext.Current.TestOutputHelper!.WriteLine($"Killed the {victim} at {watcher.Seen}: {error?.Message ?? "moved"}");
                    Assert.True(error is null or SwarmException, $"{error}");
                    await WaitForManagersAsync(hosts);
                    await WaitForNoCopiesAsync(hosts, error is null ? target : source);
                    Assert.Same(error is null ? target : source, await Postgres.VerifyAsync(hosts, rows));
                    rows = await Postgres.InsertAsync(hosts, 100);
                }

                static async Task RestartEngineAsync(ApplicationProcess host)
                {
                    await host.Engine.RestartAsync();
                    await ChangeOwnerAsync(Nobody, host.Engine.Endpoint.AbsolutePath);
                }
            },
            TestLimits.LongRun
        );

    [Fact]
    public Task Move_ToAFullDisk_Fails_AndWorksOnceThereIsRoom() =>
        SandboxLab.RunAsync(static async lab =>
        {
            ApplicationProcess[] hosts = await StartHostsAsync(lab, isRoot: false, engine: static (_, engine) => engine.DataSize = "500m");
            string rows = await StartDatabaseAsync(lab, hosts, 100_000);
            ApplicationProcess source = (await Postgres.FindAsync(hosts)).Host;
            ApplicationProcess target = hosts.First(host => host != source);

            // The engine has room for the helper, but not for the rows.
            await target.Engine.FillDiskAsync();
            string[] shrink = target.Engine.CommandOnMachine("truncate", "--size", "-20M", $"{target.Engine.Root}/data/ballast");
            (await Tool.RunProgramAsync(shrink[0], null, shrink[1..])).Succeeded();
            await AssertRefusedAsync();
            await target.Engine.FreeDiskAsync();

            // Now the node's own disk can't hold the layer.
            const string Mount = "install -d -o 65534 $0; mount -t tmpfs -o size=4m,uid=65534 tmpfs $0; exec \"$@\"";
            await target.KillAsync();
            await target.StartAsync(["unshare", "--mount", "sh", "-ec", Mount, $"{target.Home}/state/tasks.db.layers", .. AsNobody]);
            await AssertRefusedAsync();
            await target.KillAsync();
            await target.StartAsync(AsNobody);

            await source.Client.Volumes.MoveAsync(Postgres.Volume, target.Name);
            Assert.Same(target, await Postgres.VerifyAsync(hosts, rows));

            async Task AssertRefusedAsync()
            {
                SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                    source.Client.Volumes.MoveAsync(Postgres.Volume, target.Name)
                );
                Assert.True(error.Code == SwarmErrorCode.ResourceExhausted, $"{error.Code}: {error.Message}");
                await WaitForNoCopiesAsync(hosts, source);
                Assert.Same(source, await Postgres.VerifyAsync(hosts, rows));
            }
        });

    [Fact]
    public Task Move_ToANodeWithoutTheImage_IsRefused() =>
        SandboxLab.RunAsync(static async lab =>
        {
            ApplicationProcess[] hosts = await StartHostsAsync(lab, isRoot: false);
            string rows = await StartDatabaseAsync(lab, hosts, 100);
            ApplicationProcess source = (await Postgres.FindAsync(hosts)).Host;
            ApplicationProcess target = hosts.First(host => host != source);
            await target.Engine.DockerAsync("image", "rm", Postgres.Image);

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() =>
                source.Client.Volumes.MoveAsync(Postgres.Volume, target.Name)
            );

            MessageAssert.Mentions(error.Message, "service db", Postgres.Image, "swarmctl image load");
            Assert.Same(source, await Postgres.VerifyAsync(hosts, rows));
        });

    [Fact]
    public Task Restore_OnAFullDisk_WorksIfTheVolumeDoesNotGrow() =>
        SandboxLab.RunAsync(static async lab =>
        {
            PrivateEngine engine = await lab.StartEngineAsync(new() { DataSize = "300m" });
            SwarmClient swarm = (await lab.StartApplicationAsync(engine)).Client;
            await RunAsync("head -c 8000000 /dev/urandom >/rows/table");
            DataSnapshot small = await swarm.Volumes.SnapshotAsync("rows");
            await RunAsync("head -c 60000000 /dev/zero >/rows/table");
            DataSnapshot large = await swarm.Volumes.SnapshotAsync("rows");
            await RunAsync("truncate -s 10000000 /rows/table");
            await engine.FillDiskAsync();
            string[] shrink = engine.CommandOnMachine("truncate", "--size", "-6M", $"{engine.Root}/data/ballast");
            (await Tool.RunProgramAsync(shrink[0], null, shrink[1..])).Succeeded();

            SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => swarm.Volumes.RestoreAsync("rows", large));
            await swarm.Volumes.RestoreAsync("rows", small);

            MessageAssert.Mentions(error.Message, "nothing was changed", "Free at least");
            await engine.FreeDiskAsync();
            await RunAsync("test $(stat -c %s /rows/table) = 8000000");

            async Task RunAsync(string script) =>
                (await swarm.RunAsync(lab.Shell(script).Container(static c => c.Volume("rows", "/rows")))).Expect(static r => r.IsSuccess);
        });

    private static async Task<string> StartDatabaseAsync(SandboxLab lab, ApplicationProcess[] hosts, int rows)
    {
        await Postgres.InstallAsync(lab, hosts);
        await Postgres.StartAsync(hosts[0].Client);
        return await Postgres.InsertAsync(hosts, rows);
    }

    private static async Task WaitForNoCopiesAsync(ApplicationProcess[] hosts, ApplicationProcess home)
    {
        foreach (ApplicationProcess host in hosts)
        {
            await Eventually.TrueAsync($"{host.Name} has no helper, and has the volume only if it is {home.Name}", async () =>
                await host.Engine.DockerAsync("ps", "--all", "--quiet", "--filter", "name=swarm-helper") is []
                && (await host.Engine.DockerAsync("volume", "ls", "--quiet")).Contains(Postgres.Volume) == (host == home)
            );
        }

        await WaitForNoLayersAsync(hosts);
        Assert.Empty(await home.Client.Snapshots.ListAsync());
    }

    /// <summary>Waits until a step is under way, or over. Nothing slow follows the writing, so that is caught at once.</summary>
    private sealed class StepWatcher(DataStep step) : IProgress<DataProgress>
    {
        private readonly TaskCompletionSource _reached = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public Task Reached => _reached.Task;

        public DataProgress? Seen { get; private set; }

        public void Report(DataProgress value)
        {
            if (value.Step > step || (value.Step == step && (value.DoneBytes > 0 || step == DataStep.Writing)))
            {
                Seen ??= value;
                _reached.TrySetResult();
            }
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Follows the manual's recipes for managers in trouble, on a <see cref="RecipeCluster"/>.</summary>
[Needs("docker", "setpriv", Postgres.Programs)]
public sealed class ManagerRecipeTests
{
    private static readonly Recipe LostQuorum = new("backup.md", "Recover from lost quorum");

    [Fact]
    public Task LostQuorum_TheNewestSurvivorGoesOn_AndTheOthersRejoin() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            (ApplicationProcess lost, ApplicationProcess behind, ApplicationProcess newest) = (
                cluster.Hosts[0],
                cluster.Hosts[1],
                cluster.Hosts[2]
            );
            await behind.KillAsync();
            await CreateConfigAsync(cluster, "latest", newest);
            await Task.WhenAll(lost.KillAsync(), newest.KillAsync());

            Assert.True((await ReadLastEntryAsync(cluster, newest)).CompareTo(await ReadLastEntryAsync(cluster, behind)) > 0);
            await RecoverAsync(cluster, newest);

            Assert.Contains("latest", await cluster.TypeAsync("swarmctl config ls"), StringComparison.Ordinal);
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task LostQuorum_IsForcedAtTheStart() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string setting = "Swarm__" + LostQuorum.Quote("Recovery.ForceNewCluster").Replace(".", "__", StringComparison.Ordinal);
            string rows = await cluster.InsertRowsAsync();
            await cluster.DestroyAsync("node-0", "node-1");

            cluster.Hosts[0].Variables[setting] = "true";
            await cluster.Hosts[0].RestartAsync();
            await cluster.TypeAsync(LostQuorum.Quote("swarmctl node rm --force") + " node-0 node-1");
            cluster.Hosts[0].Variables.Remove(setting);
            await cluster.Hosts[0].RestartAsync();

            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task SplitBrain_KeepsWhatBothClustersAccepted() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            await cluster.AddHostAsync("node-3", isAlone: true);
            ApplicationProcess second = cluster.Host("node-3");
            await CreateConfigAsync(cluster, "accepted", second);
            await second.KillAsync();
            cluster.ShowPeers(second);
            second.Launch();
            await WaitForLogAsync(second, new Recipe("backup.md", "Resolve split brain").Quote("There are two clusters"));

            var backup = new Recipe("backup.md", "Back up and restore a cluster");
            await cluster.TypeAsync(backup.Blocks[0], second);
            await cluster.TypeAsync(backup.Blocks[1].Split('\n')[0] + " --merge");
            await EmptyAsync(second);
            await second.RestartAsync();

            Assert.Contains("node-3", await cluster.TypeAsync("swarmctl node ls"), StringComparison.Ordinal);
            Assert.Contains("accepted", await cluster.TypeAsync("swarmctl config ls"), StringComparison.Ordinal);
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task CorruptFiles_AreRepairedAsTheTableSays() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            ApplicationProcess host = cluster.Host("node-2");

            await host.KillAsync();
            Corrupt(host, "raft", "*.log");
            await host.RestartAsync();
            await WaitForLogAsync(host, "log has been repaired");
            await cluster.VerifyAsync(rows, "first");

            await host.KillAsync();
            Corrupt(host, "", "tasks.db");
            Corrupt(host, "certificates", "swarm-node.crt");
            await host.RestartAsync();
            await cluster.VerifyAsync(rows, "first");

            await cluster.TypeAsync("swarmctl node demote node-2");
            await Eventually.TrueAsync("it is a worker", () =>
                Task.FromResult(!File.Exists(Path.Combine(host.StateDirectory, "manager-keys")))
            );
            await cluster.TypeAsync("swarmctl node promote node-2");
            await LabHosts.WaitForManagersAsync(cluster.Hosts);
            await cluster.VerifyAsync(rows, "first");

            await Task.WhenAll(cluster.Hosts.Select(static h => h.KillAsync()));
            Array.ForEach(cluster.Hosts[..2], static h => Corrupt(h, "raft", "*.log"));
            await RecoverAsync(cluster, host);
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task FullDisk_StopsNoTask_AndTheManagerResumes() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            ApplicationProcess host = cluster.Host("node-2");
            await host.KillAsync();
            await cluster.TypeAsync("cp -a $STATE copy; mount -t tmpfs -o size=256m tmpfs $STATE; cp -aT copy $STATE", host);
            try
            {
                await host.RestartAsync();
                await cluster.TypeAsync("! cat /dev/zero >$STATE/filler", host);
                await cluster.TypeAsync(
                    "head -c 900000 /dev/urandom >large; for i in $(seq 30); do swarmctl config create c$i large; done"
                );
                await WaitForLogAsync(host, "o space left");
                await Postgres.VerifyAsync(cluster.Hosts, rows);

                await cluster.TypeAsync("rm $STATE/filler", host);
                await cluster.DestroyAsync("node-1");
                await Eventually.TrueAsync("node-2 votes again", async () =>
                    (await cluster.TryTypeAsync("swarmctl config rm c30", host)).ExitCode == 0
                );
                await cluster.VerifyAsync(rows, "first");
            }
            finally
            {
                await host.KillAsync();
                await cluster.TypeAsync("umount --lazy $STATE", host);
            }
        });

    [Fact]
    public Task SingleHost_ComesBackFromACopy_AlsoIfItsLogIsCorrupt() =>
        RecipeCluster.RunAsync(
            "node-0",
            static async (_, cluster) =>
            {
                var recipe = new Recipe("single-host.md", "Recover");
                string rows = await cluster.InsertRowsAsync();
                ApplicationProcess host = cluster.Hosts[0];
                await cluster.TypeAsync("cp -a $STATE copy");
                await EmptyAsync(host);
                await cluster.TypeAsync("cp -a copy $STATE");
                await host.RestartAsync();
                await cluster.VerifyAsync(rows, "first");

                string[] force = recipe.Quote("Swarm__Recovery__ForceNewCluster=true").Split('=');
                Assert.Contains("Recovery.ForceNewCluster", await LoseEndOfLogAsync(cluster, "one"), StringComparison.Ordinal);
                host.Variables[force[0]] = force[1];
                await host.RestartAsync();
                await cluster.VerifyAsync(rows, "first");

                host.Variables.Remove(force[0]);
                host.Variables["HasLocks"] = "true";
                await host.RestartAsync();
                string point = Regex.Match(await LoseEndOfLogAsync(cluster, "two"), "point-[0-9a-f]+").Value;
                host.Variables[recipe.Quote("Swarm__Recovery__ForceNewClusterFrom=point-1a2b3c4d").Split('=')[0]] = point;
                await host.RestartAsync();
                await cluster.VerifyAsync(rows, "first");
            },
            hosts: 1
        );

    // Does what a backup tool does that reads the log first. Returns the error of the next start.
    private static async Task<string> LoseEndOfLogAsync(RecipeCluster cluster, string change)
    {
        ApplicationProcess host = cluster.Hosts[0];
        string log = Directory.GetFiles(Path.Combine(host.StateDirectory, "raft"), "*.log").Order(StringComparer.Ordinal).Last();
        byte[] older = await File.ReadAllBytesAsync(log);
        await CreateConfigAsync(cluster, change, host);
        await host.StopAsync();
        await File.WriteAllBytesAsync(log, older);
        return await host.Launch().WaitForExitAsync();
    }

    private static void Corrupt(ApplicationProcess host, string folder, string pattern)
    {
        string[] paths = Directory.GetFiles(Path.Combine(host.StateDirectory, folder), pattern);
        Assert.NotEmpty(paths);
        foreach (string path in paths)
        {
            using FileStream file = File.OpenWrite(path);
            file.Write(SandboxLab.RandomBytes(256));
        }
    }

    private static Task WaitForLogAsync(ApplicationProcess host, string words) =>
        Eventually.TrueAsync($"{host.Name} logs '{words}'", () => Task.FromResult(host.Output.Contains(words, StringComparison.Ordinal)));

    private static Task<string> CreateConfigAsync(RecipeCluster cluster, string name, ApplicationProcess host) =>
        cluster.TypeAsync($"echo {name} >text; swarmctl config create {name} --file text", host);

    private static async Task EmptyAsync(ApplicationProcess host)
    {
        await host.KillAsync();
        Directory.Delete(host.StateDirectory, recursive: true);
    }

    private static async Task<(long Term, long Entry)> ReadLastEntryAsync(RecipeCluster cluster, ApplicationProcess host)
    {
        string command = LostQuorum
            .Quote("swarm-rafttool --state-dir /var/lib/swarmd verify")
            .Replace("swarm-rafttool", Tool.Path("swarm-rafttool"), StringComparison.Ordinal)
            .Replace("/var/lib/swarmd", "$STATE", StringComparison.Ordinal);
        string output = await cluster.TypeAsync(command, host);
        GroupCollection last = Regex.Match(output, LostQuorum.Quote("Last entry") + @": (\d+), term (\d+)").Groups;
        return (long.Parse(last[2].Value, null), long.Parse(last[1].Value, null));
    }

    // All hosts are stopped.
    private static async Task RecoverAsync(RecipeCluster cluster, ApplicationProcess survivor)
    {
        ApplicationProcess[] others = [.. cluster.Hosts.Except([survivor])];
        survivor.Launch();
        await Eventually.TrueAsync($"{survivor.Name} answers", async () =>
            (await cluster.TryTypeAsync("swarmctl node ls", survivor)).Error.Contains("leader", StringComparison.Ordinal)
        );
        await cluster.TypeAsync(LostQuorum.Quote("swarmctl cluster recover"), survivor);
        await survivor.WaitUntilReadyAsync();

        await Task.WhenAll(others.Select(EmptyAsync));
        await cluster.TypeAsync($"{LostQuorum.Quote("swarmctl node rm --force")} {others[0].Name} {others[1].Name}", survivor);
        await Task.WhenAll(others.Select(static host => host.RestartAsync()));
        await LabHosts.WaitForManagersAsync(cluster.Hosts);
    }
}

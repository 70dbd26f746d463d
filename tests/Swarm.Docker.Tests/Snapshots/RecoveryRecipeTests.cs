// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Docker.Tests.Sandboxes;
using Swarm.EndToEnd.Testing;

namespace Swarm.Docker.Tests.Snapshots;

/// <summary>Types the manual's recipes for getting data back, on a <see cref="RecipeCluster"/>.</summary>
[Needs("docker", "setpriv", Postgres.Programs)]
public sealed class RecoveryRecipeTests
{
    private static readonly Recipe LostVolume = new("volumes.md", "Recover from a lost node or volume");
    private static readonly Recipe Undo = new("volumes.md", "Undo a restore");
    private static readonly Recipe Backup = new("backup.md", "Back up and restore a cluster");
    private static readonly Recipe WithData = new("backup.md", "Include volumes and workspaces");
    private static readonly Recipe Merge = new("backup.md", "Get lost data back from a backup");

    private static string TakeSnapshot => Lines(Undo.Blocks[0])[0];

    [Fact]
    [Level(TestLevel.Smoke)]
    public Task MoveAndWrongRestore_EndWithTheRightRows() => RecipeCluster.RunAsync("node-1", static async (_, cluster) =>
        {
            string old = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(new Recipe("volumes.md", "Move a volume").Blocks.Single());
            Assert.Equal("node-2", await cluster.VerifyAsync(old, "first"));

            string[] commands = Lines(Undo.Blocks.Single());
            await cluster.TypeAsync(commands[0]);
            string rows = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(commands[1]);
            await cluster.VerifyAsync(old, "first");
            await cluster.TypeAsync(commands[2]);
            await cluster.VerifyAsync(rows, "first");

            string cost = await cluster.TypeAsync(new Recipe("volumes.md", "See what a dead machine would cost").Blocks.Single());
            Assert.Matches("Only Copy Of.*rows", cost);
        });

    [Fact]
    public Task RetiredMachine_LeavesWithNothing() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string[] blocks = new Recipe("volumes.md", "Retire a machine").Blocks;
            string rows = await cluster.InsertRowsAsync();

            await cluster.TypeAsync(blocks[0]);
            await cluster.DestroyAsync("node-2");
            await cluster.WaitUntilDownAsync("node-2");
            await cluster.TypeAsync(blocks[1]);

            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task LostMachine_GoesBackToItsSnapshots() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(TakeSnapshot);
            await (await cluster.FindDanaAsync()).SuspendAsync();
            await cluster.WriteFilesAsync("lost");
            await cluster.InsertRowsAsync();
            await cluster.DestroyAsync("node-2");
            await cluster.WaitUntilDownAsync("node-2");

            await cluster.TypeAsync(string.Concat(LostVolume.Blocks));
            await cluster.RunCodeAsync("snapshots.md", "box.Protection.Snapshot!");

            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task DeletedVolume_ComesBackFromASnapshot_OrIsGivenUp() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(TakeSnapshot);
            await cluster.RunCodeAsync("volumes.md", "ExportAsync", ("rows.tar", Path.Combine(cluster.Directory, "rows.tar")));

            await DeleteRowsAsync(cluster);
            await cluster.TypeAsync(LostVolume.Blocks[1]);
            await cluster.VerifyAsync(rows, "first");

            await DeleteRowsAsync(cluster);
            await cluster.TypeAsync("swarmctl volume import rows rows.tar");
            await cluster.VerifyAsync(rows, "first");

            await DeleteRowsAsync(cluster);
            await cluster.TypeAsync(LostVolume.Quote("swarmctl service forget-data db"));
            Assert.StartsWith("1000|", await cluster.InsertRowsAsync(), StringComparison.Ordinal);
            await cluster.TypeAsync(LostVolume.Blocks[1]);
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task LostMachine_AndThenItsCluster_ComeBackFromABackup() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(Backup.Blocks[0] + Lines(WithData.Blocks.Single())[0]);
            await cluster.DestroyAsync("node-2");
            await cluster.WaitUntilDownAsync("node-2");

            await cluster.TypeAsync(LostVolume.Blocks[0] + Merge.Blocks.Single());
            await cluster.VerifyAsync(rows, "first");

            await cluster.DestroyAsync("node-0", "node-1");
            await cluster.StartHostsAsync("new");
            await cluster.TypeAsync(Lines(WithData.Blocks.Single())[1]);
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task BackupWithoutData_StartsNothingEmpty_UntilTheDataFollows() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(Backup.Blocks[0] + Lines(WithData.Blocks.Single())[0]);
            await cluster.DestroyAsync("node-0", "node-1", "node-2");
            await cluster.StartHostsAsync("new");

            await cluster.TypeAsync(Backup.Blocks[1]);
            await WaitForMissingRowsAsync(cluster);
            await Assert.ThrowsAnyAsync<SwarmException>(() => cluster.Swarm.Sandboxes.GetOrCreateAsync("dana", RecipeCluster.Dana));

            await cluster.TypeAsync(Merge.Blocks.Single());
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task DeadManager_IsReplaced() => RecipeCluster.RunAsync("node-1", static async (_, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            await cluster.AddHostAsync("node-4");
            await cluster.DestroyAsync("node-2");
            await cluster.WaitUntilDownAsync("node-2");

            await cluster.TypeAsync(new Recipe("managers.md", "Replace a dead manager").Blocks.Single());

            await LabHosts.WaitForManagersAsync(cluster.Hosts);
            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task Application_WaitsForItsRestore() => RecipeCluster.RunAsync("node-2", static async (_, cluster) =>
        {
            var recipe = new Recipe("backup.md", "Restore into an application");
            string[] setting = recipe.Quote("Swarm__Recovery__WaitForRestore=true").Split('=');
            string rows = await cluster.InsertRowsAsync();
            await cluster.TypeAsync(Backup.Blocks[0] + Lines(WithData.Blocks.Single())[0]);
            await cluster.DestroyAsync("node-0", "node-1", "node-2");

            await cluster.StartHostsAsync("new", host => host.Variables[setting[0]] = setting[1]);
            await cluster.TypeAsync(recipe.Quote("swarmctl restore") + " data.backup --key-file backup.key");

            await cluster.VerifyAsync(rows, "first");
        });

    [Fact]
    public Task ManagerThatLosesItsState_Rejoins_AndItsWorkspaceIsAdopted() =>
        RecipeCluster.RunAsync("node-2", static async (lab, cluster) =>
        {
            string rows = await cluster.InsertRowsAsync();
            ApplicationProcess host = cluster.Host("node-2");
            await host.KillAsync();
            Directory.Delete(host.Variables["Swarm__StateDirectory"], recursive: true);
            await host.RestartAsync();
            await LabHosts.WaitForManagersAsync(cluster.Hosts);

            AppContext.SetData(lab.PathOf("spec"), RecipeCluster.Dana);
            (string, string) spec = ("spec = null!", $"spec = (SandboxBuilder)AppContext.GetData(\"{lab.PathOf("spec")}\")!");
            await cluster.RunCodeAsync("snapshots.md", "AdoptAsync", spec, ("await swarm", "if (Console.IsFirstRun) await swarm"));

            Assert.Equal("node-2", await cluster.VerifyAsync(rows, "first"));
        });

    private static string[] Lines(string block) => block.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private static async Task DeleteRowsAsync(RecipeCluster cluster)
    {
        (ApplicationProcess host, _) = await Postgres.FindAsync(cluster.Hosts);
        await cluster.TypeAsync("swarmctl service scale db=0");

        // The node may be removing the container too.
        string docker = $"docker --host {host.Engine.Endpoint.OriginalString}";
        string remove =
            $"{docker} ps --all --quiet --filter volume={Postgres.Volume} | xargs -r {docker} rm --force; {docker} volume rm {Postgres.Volume}";
        await Eventually.TrueAsync("the volume is deleted", async () =>
            (await Tool.RunProgramAsync("sh", null, "-c", remove)).ExitCode == 0
        );
        await cluster.TypeAsync("swarmctl service scale --detach db=1");
        await WaitForMissingRowsAsync(cluster);
    }

    private static async Task WaitForMissingRowsAsync(RecipeCluster cluster)
    {
        string reason = "";
        await Eventually.TrueAsync("the database waits for its volume", IsWaitingAsync, () => Task.FromResult(reason));

        async Task<bool> IsWaitingAsync()
        {
            ToolResult why = await cluster.TryTypeAsync(LostVolume.Quote("swarmctl service why db"));
            reason = why.Output + why.Error;
            return reason.Contains("forget-data", StringComparison.Ordinal);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Docker.Tests.Snapshots;
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Upgrades;

/// <summary>A workspace that the first release has suspended, before there were snapshots.</summary>
[Needs("git", "docker")]
public sealed class UpgradedWorkspaceTests
{
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Workspace_WithoutAnyCall_SurvivesAPrune_AndItsSnapshotsSurviveACrash(bool isInstalled)
    {
        string released = await Baselines.BuildAsync(UpgradeHost.Project, Baselines.Commits[0]);
        using var home = new TemporaryDirectory();
        await using PrivateEngine engine = await PrivateEngine.StartAsync(new() { IsInstalled = isInstalled });
        await engine.BuildImageAsync(PrivateEngine.Image);
        await using var host = new UpgradeHost("app", home, engine, "--Work=true");
        await RestartAsync(released);
        await host.UseWorkspaceAsync(
            "alice",
            "echo notes >notes; echo home >/home/notes; echo data >/data/notes; rm /bin/yes",
            suspend: true
        );

        await RestartAsync(UpgradeHost.Current);
        await Eventually.TrueAsync(
            "the workspace is protected",
            async () => (await host.CallAsync("describe")).Contains("local protection alice Local", StringComparison.Ordinal),
            () => host.CallAsync("describe")
        );
        await engine.PruneAllAsync(isInstalled);

        Assert.Empty(await engine.DockerAsync("images", "--quiet"));
        Assert.Equal(
            "built\nnotes\nhome\ndata\nnever expires",
            await host.UseWorkspaceAsync("alice", "cat /built notes /home/notes /data/notes; test ! -e /bin/yes", suspend: true)
        );

        // That release had no snapshots, so this build opens its own.
        await engine.DockerAsync("tag", (await engine.DockerAsync("ps", "--all", "--format", "{{.Image}}"))[0], PrivateEngine.Image);
        await host.CallAsync("write/snapshots");
        await RestartAsync(UpgradeHost.Current, crashes: true);
        Assert.Equal(StoredDataTests.UsedSnapshots, await host.CallAsync("use/snapshots"));

        async Task RestartAsync(string program, bool crashes = false)
        {
            await host.StopAsync(crashes);
            host.Run(program);
            await host.WaitUntilReadyAsync();
        }
    }
}

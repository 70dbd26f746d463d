// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;
using Swarm.Tests.Engines;

namespace Swarm.Docker.Tests.Upgrades;

/// <summary>Each released commit writes everything that users keep, and this build must open it whole and use it.</summary>
[Needs("git")]
public sealed class StoredDataTests
{
    /// <summary>What the stored snapshots contain. The first release had none.</summary>
    internal const string UsedSnapshots = "stored: notes\nimported: notes\nvolume: home\nbacked up: 2";

    private static readonly string[] ReleasedWork =
    [
        "invoice M\u00fcller 500.25 Friday acme de-AT",
        "invoice member 1 Monday",
        .. new[] { "continuation", "batch", "failed", "retried", "canceled", "delayed", "digest" }.Select(static to => $"mail {to}"),
    ];

    [Theory]
    [MemberData(nameof(UpgradeHost.Commits), MemberType = typeof(UpgradeHost))]
    public async Task Data_OfARelease_OpensWhole_AndIsUsable(string commit)
    {
        string released = await Baselines.BuildAsync(UpgradeHost.Project, commit);
        using var home = new TemporaryDirectory();
        await using PrivateEngine engine = await PrivateEngine.StartAsync();
        string address = $"127.0.0.1:{TestPorts.Take()}";
        await using var manager = new UpgradeHost(
            "manager",
            home,
            engine: null,
            "--Work=true",
            $"--Databases={home.Root}",
            $"--Swarm:Addresses:Listen={address}"
        );
        manager.Run(released);
        await manager.WaitUntilReadyAsync();
        await using var worker = new UpgradeHost(
            "worker",
            home,
            engine,
            $"--Swarm:Cluster:JoinAddress={address}",
            $"--Swarm:Cluster:JoinToken={await manager.CallAsync("token")}",
            "--Swarm:Tasks:StopOnShutdown=false"
        );
        worker.Run(released);
        await worker.WaitUntilReadyAsync();
        await manager.CallAsync("write");
        await manager.WaitForWorkAsync("import +", "tenant acme +");
        string[] stored = await DescribeAsync(manager);
        AssertHasEverything(stored);
        await worker.StopAsync();
        await manager.StopAsync(crashes: true);
        await using (NodeProcess outbox = manager.Start(released, "--FillOutbox=true"))
        {
            Assert.True(await outbox.WaitForExitAsync() is var output && outbox.ExitCode == 0, outbox.Output);
        }

        manager.Run(UpgradeHost.Current);
        await manager.WaitUntilReadyAsync();
        worker.Run(UpgradeHost.Current);
        await worker.WaitUntilReadyAsync();

        await manager.WaitForWorkAsync("import ++", "tenant acme ++", "mail outbox", "mail after the outbox");
        await WaitForDescriptionAsync(manager, stored);
        Assert.Equal("notes\nhome\nnever expires", await manager.UseWorkspaceAsync("alice", "cat notes /home/notes; test ! -e /bin/yes"));
        Assert.Equal(
            commit.StartsWith("efafaf4db", StringComparison.Ordinal) ? "" : UsedSnapshots,
            await manager.CallAsync("use/snapshots")
        );
        Assert.Equal("2 nodes, newer token: True, count: 51", await manager.CallAsync("use/local"));
        Assert.Equal("s3cret, a cookie", await manager.CallAsync("use/backed-up"));
        await manager.WaitForWorkAsync(ReleasedWork);

        await RestoreAsync("encrypted", home, stored);
        await RestoreAsync("plain", home, stored);
    }

    private static async Task RestoreAsync(string backup, TemporaryDirectory home, string[] stored)
    {
        await using PrivateEngine engine = await PrivateEngine.StartAsync();
        await using var host = new UpgradeHost(backup, home, engine, "--Work=true", "--Swarm:Recovery:WaitForRestore=true")
        {
            Files = home.At($"{backup}-files"),
        };
        host.Run(UpgradeHost.Current);
        foreach (string file in new[] { $"{backup}.backup", "protected" })
        {
            File.Copy(home.At($"files/{file}"), Path.Combine(host.Files, file));
        }

        await host.WaitUntilReadyAsync();
        await host.CallAsync($"restore/{backup}");

        await host.WaitForWorkAsync("import ++", "tenant acme ++");
        await WaitForDescriptionAsync(host, [.. stored.Where(static line => !line.StartsWith("local ", StringComparison.Ordinal))]);
        Assert.Equal("s3cret, a cookie", await host.CallAsync("use/backed-up"));
        await host.WaitForWorkAsync(ReleasedWork);
    }

    // An empty description would equal another empty one.
    private static void AssertHasEverything(string[] stored)
    {
        string[] expected =
        [
            "job import:k-running Running",
            "job invoice:k-waiting Waiting",
            "job mail:k-succeeded Succeeded",
            "job mail:k-failed Failed",
            "job mail:k-canceled Canceled",
            "local attempt mail:k-retried 1",
            "local history mail:k-succeeded",
            "schedule digest",
            "local sandbox alice Suspended",
            .. "key,page,secret,config,network,service,local node,local client,local task".Split(','),
        ];
        Assert.All(expected, start => Assert.Contains(stored, line => line.StartsWith(start, StringComparison.Ordinal)));
    }

    private static async Task<string[]> DescribeAsync(UpgradeHost host) => (await host.CallAsync("describe")).Split('\n');

    private static Task WaitForDescriptionAsync(UpgradeHost host, string[] expected) =>
        Eventually.TrueAsync(
            "everything is as the release stored it",
            async () => !expected.Except(await DescribeAsync(host)).Any(),
            async () =>
                $"Missing:\n{string.Join('\n', expected.Except(await DescribeAsync(host)))}\nFound:\n{await host.CallAsync("describe")}"
        );
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.EndToEnd.Testing;

namespace Swarm.EndToEnd.Tests;

/// <summary>Tests how operators promote, demote, lock, recover and remove managers with swarmd and swarmctl.</summary>
public sealed class ManagerLifecycleTests : IAsyncDisposable
{
    private readonly Dictionary<string, string[]> _flags = [];
    private readonly Dictionary<string, NodeProcess> _processes = [];
    private ProcessCluster _cluster = null!;

    public ValueTask DisposeAsync() => _cluster?.DisposeAsync() ?? ValueTask.CompletedTask;

    [Fact]
    public async Task Worker_Promoted_Demoted_AndPromotedAgain()
    {
        await StartThreeAsync();
        await JoinAsync("node-4", _cluster.WorkerToken);
        await _cluster.WaitForNodesAsync(4);

        for (int round = 0; round < 2; round++)
        {
            (await _cluster.CtlAsync("node", "promote", "node-4")).Succeeded();
            await UntilAnswersAsync("node-4");
            await UntilManagersAsync(4);
            (await _cluster.CtlAsync("node", "demote", "node-4")).Succeeded();
            await UntilManagersAsync(3);
            await _cluster.WaitUntilAsync("node-4 has no files of the manager", () =>
                Task.FromResult(!File.Exists(Path.Combine(_cluster.StateOf("node-4"), "manager-keys")))
            );
            await _cluster.WaitForNodesAsync(4);
        }
    }

    [Fact]
    public async Task Locked_StartsWithTheUnlockKeyOnly()
    {
        await StartThreeAsync();
        (await _cluster.CtlAsync("cluster", "update", "default", "--autolock")).Succeeded();
        string key = (await _cluster.CtlAsync("cluster", "unlock-key", "default"))
            .Succeeded()
            .Output.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries)
            .First(w => w.StartsWith("SWMKEY-1-", StringComparison.Ordinal));
        string file = Path.Combine(_cluster.StateOf("node-3"), "certificates", "swarm-node.key");
        await _cluster.WaitUntilAsync("node-3 is locked", async () =>
            (await File.ReadAllTextAsync(file)).Contains("SEALED", StringComparison.OrdinalIgnoreCase)
        );
        await StopAsync("node-3");

        NodeProcess without = Start("node-3");
        Assert.Contains("--unlock-key", await without.WaitForExitAsync(), StringComparison.Ordinal);
        Assert.Equal(1, without.ExitCode);

        Start("node-3", "--unlock-key", key);
        await UntilAnswersAsync("node-3");
        await _cluster.WaitForNodesAsync(3);
        await StopAsync("node-3");

        // Like the Debian package, name a key file that doesn't exist until someone creates it.
        string keyFile = _cluster.StateOf("node-3") + ".key";
        NodeProcess withoutFile = Start("node-3", "--unlock-key-file", keyFile);
        Assert.Contains(
            $"this manager is locked, and {keyFile} does not exist",
            await withoutFile.WaitForExitAsync(),
            StringComparison.Ordinal
        );
        await File.WriteAllTextAsync(keyFile, key + "\n", TestContext.Current.CancellationToken);
        Start("node-3", "--unlock-key-file", keyFile);
        await UntilAnswersAsync("node-3");
    }

    [Fact]
    public async Task TwoOfThreeGone_ForceNewCluster_GoesOnWithEverything()
    {
        await StartThreeAsync();
        (await _cluster.CreateSleeperAsync("sleep", 2, "--constraint", "node.hostname==node-1")).Succeeded();
        await _cluster.WaitForReplicasAsync("sleep", "2/2");
        string token = _cluster.WorkerToken;
        await _processes["node-2"].KillAsync();
        await _processes["node-3"].KillAsync();
        await _processes["node-1"].KillAsync();

        Start("node-1", "--force-new-cluster");

        await UntilAnswersAsync("node-1");
        await _cluster.WaitForReplicasAsync("sleep", "2/2");
        await _cluster.ReadTokenAsync();
        Assert.Equal(token, _cluster.WorkerToken);
        foreach (string gone in new[] { "node-2", "node-3" })
        {
            (await _cluster.CtlAsync("node", "demote", gone)).Succeeded();
            await _cluster.WaitUntilAsync($"{gone} can be removed", async () =>
                (await _cluster.CtlAsync("node", "rm", gone, "--force")).ExitCode == 0
            );
        }

        // After a restart without --force-new-cluster, node-1 is an ordinary manager, and other managers can join.
        await StopAsync("node-1");
        Start("node-1");
        await UntilAnswersAsync("node-1");
        await JoinAsync("node-5", _cluster.ManagerToken);
        await UntilManagersAsync(2);
    }

    [Fact]
    public async Task Manager_Leaves_TheOthersGoOn_AndItMayJoinAgain()
    {
        await StartThreeAsync();
        await StopAsync("node-3");

        await using NodeProcess leaving = NodeProcess.Start([
            "leave",
            "-d",
            _cluster.StateOf("node-3"),
            "--hostname",
            "node-3",
            "--executor",
            "process",
            .. _flags["node-3"],
        ]);
        string said = await leaving.WaitForExitAsync();

        Assert.True(leaving.ExitCode == 0, said);
        await UntilManagersAsync(2);
        (await _cluster.CtlAsync("node", "rm", "node-3")).Succeeded();
        await JoinAsync("node-3", _cluster.ManagerToken);
        await UntilManagersAsync(3);
    }

    [Theory]
    [InlineData("--election-tick 3 --heartbeat-tick 3", "must be greater than --heartbeat-tick 3")]
    [InlineData("--heartbeat-tick 0", "--heartbeat-tick must be at least 1")]
    [InlineData("--force-new-cluster", "contains no manager log")]
    public async Task FlagsThatCannotBe_AreRejectedInOneLine(string flags, string words)
    {
        string state = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;
        try
        {
            await using NodeProcess node = NodeProcess.Start([
                "-d",
                state,
                "--executor",
                "process",
                "--listen-control-api",
                "",
                .. flags.Split(' '),
            ]);
            string said = await node.WaitForExitAsync();

            Assert.Equal(1, node.ExitCode);
            Assert.Contains(
                words,
                Assert.Single(said.Split('\n'), static l => l.StartsWith("Error: ", StringComparison.Ordinal)),
                StringComparison.Ordinal
            );
        }
        finally
        {
            Directory.Delete(state, recursive: true);
        }
    }

    private async Task StartThreeAsync()
    {
        _cluster = await ProcessCluster.StartAsync(workers: 0);
        _flags["node-1"] = ["--listen-control-api", _cluster.Socket, "--listen-remote-api", _cluster.Address];
        _processes["node-1"] = _cluster.ManagerProcess;
        await JoinAsync("node-2", _cluster.ManagerToken);
        await JoinAsync("node-3", _cluster.ManagerToken);
        await UntilManagersAsync(3);
        await _cluster.WaitForNodesAsync(3);
    }

    private async Task JoinAsync(string name, string token)
    {
        // A worker only uses these addresses once it is promoted.
        _flags[name] = ["--listen-control-api", SocketOf(name), "--listen-remote-api", $"127.0.0.1:{ProcessCluster.FreePort()}"];
        Start(name, "--join-addr", _cluster.Address, "--join-token", token);
        if (token == _cluster.ManagerToken)
        {
            await UntilAnswersAsync(name);
        }
    }

    private NodeProcess Start(string name, params string[] more) => _processes[name] = _cluster.Start(name, [.. _flags[name], .. more]);

    private async Task StopAsync(string name) => Assert.Equal(0, await _processes[name].StopAsync());

    private Task UntilAnswersAsync(string name) =>
        _cluster.WaitUntilAsync($"{name} answers", async () => (await Swarmctl.RunAsync(SocketOf(name), "node", "ls")).ExitCode == 0);

    private Task UntilManagersAsync(int count) =>
        _cluster.WaitUntilAsync($"{count} managers answer", async () =>
            (await _cluster.CtlAsync("node", "ls")).Rows.Count(r => r.Any(c => c.StartsWith("REACHABLE", StringComparison.Ordinal)))
            == count
        );

    private string SocketOf(string name) => name == "node-1" ? _cluster.Socket : Path.Combine(_cluster.StateOf(name), "swarm.sock");
}

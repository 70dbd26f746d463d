// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Tests swarmd's state directory.</summary>
[System.Runtime.Versioning.SupportedOSPlatform("linux")]
public sealed class StateDirectoryTests
{
    private const UnixFileMode PassThrough =
        UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    [Fact]
    public async Task StateDirectory_RelativeAndNew_ServesTasksOfOtherUsersToo()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        File.SetUnixFileMode(cluster.Directory, PassThrough);
        string relative = Path.GetRelativePath(Environment.CurrentDirectory, cluster.StateOf("node-2"));
        await using NodeProcess worker = NodeProcess.Start(
            "-d",
            relative,
            "--hostname",
            "node-2",
            "--executor",
            "process",
            "--join-addr",
            cluster.Address,
            "--join-token",
            cluster.WorkerToken
        );
        await cluster.WaitForNodesAsync(2);

        string user = Environment.UserName == "root" ? "nobody" : Environment.UserName;
        (await cluster.CreateSleeperAsync("other", 1, "--user", user, "--constraint", "node.hostname==node-2")).Succeeded();

        await cluster.WaitForReplicasAsync("other", "1/1");
        Assert.Equal(0, await worker.StopAsync());
    }

    [Fact]
    public async Task Stop_TaskThatTakesItsTime_IsNotLeftBehind()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        string ended = Path.Combine(cluster.Directory, "ended");
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "slow",
                "--runtime",
                "process",
                "--command",
                "/bin/sh",
                "--args",
                "-c",
                "--args",
                $"trap 'sleep 4; touch {ended}; exit 0' TERM; while :; do sleep 0.1; done"
            )
        ).Succeeded();
        await cluster.WaitForReplicasAsync("slow", "1/1");

        Assert.Equal(0, await cluster.ManagerProcess.StopAsync());

        Assert.True(File.Exists(ended), "swarmd ended before its task");
    }

    // The test fakes systemctl, which swarmd uses to query systemd.
    [Theory]
    [InlineData("running", "the node is restarting", 1)]
    [InlineData("stopping", "the host is stopping", 0)]
    public async Task Stop_KeepTasks_LeavesThemRunningOnlyIfTheMachineContinues(string machine, string status, int processes)
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        string programs = Directory.CreateDirectory(Path.Combine(cluster.Directory, "programs")).FullName;
        string systemctl = Path.Combine(programs, "systemctl");
        await File.WriteAllTextAsync(systemctl, $"#!/bin/sh\necho {machine}\n", TestContext.Current.CancellationToken);
        File.SetUnixFileMode(systemctl, PassThrough);
        await using NodeProcess worker = NodeProcess.StartProgram(
            Tool.Path("swarmd"),
            [new("PATH", $"{programs}:{Environment.GetEnvironmentVariable("PATH")}")],
            "-d",
            cluster.StateOf("node-2"),
            "--hostname",
            "node-2",
            "--executor",
            "process",
            "--process-user",
            Environment.UserName,
            "--keep-tasks",
            "--join-addr",
            cluster.Address,
            "--join-token",
            cluster.WorkerToken
        );
        await cluster.WaitForNodesAsync(2);
        (await cluster.CreateSleeperAsync("sleep", 1, "--constraint", "node.hostname==node-2")).Succeeded();
        await cluster.WaitForReplicasAsync("sleep", "1/1");

        Assert.Equal(0, await worker.StopAsync());

        Assert.Equal(processes, TaskProcess.AllUnder(cluster.Directory).Count);
        Assert.Contains(status, (await cluster.CtlAsync("node", "inspect", "node-2")).Succeeded().Output, StringComparison.Ordinal);
    }

    // The cluster replaces the tasks, because the node can no longer control them.
    [Fact]
    public async Task Start_WithoutTheExecutorOfEarlierProcesses_EndsThem()
    {
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        string id = Path.Combine(cluster.Directory, "process-id");
        (
            await cluster.CtlAsync(
                "service",
                "create",
                "--name",
                "old",
                "--runtime",
                "process",
                "--command",
                "/bin/sh",
                "--args",
                "-c",
                "--args",
                $"echo $$ > {id}; exec sleep 100000"
            )
        ).Succeeded();
        await cluster.WaitForReplicasAsync("old", "1/1");
        await cluster.ManagerProcess.KillAsync();
        string process = $"/proc/{(await File.ReadAllTextAsync(id, TestContext.Current.CancellationToken)).Trim()}";
        Assert.True(Directory.Exists(process));

        await using NodeProcess node = NodeProcess.Start(
            "-d",
            cluster.StateOf("node-1"),
            "--listen-control-api",
            cluster.Socket,
            "--listen-remote-api",
            cluster.Address,
            "--executor",
            "docker",
            "--engine-addr",
            $"unix://{cluster.Directory}/no-engine.sock"
        );

        await cluster.WaitUntilAsync("the process has ended", () => Task.FromResult(!Directory.Exists(process)));
        await node.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Leave_WhereNoNodeIs_SaysSo_AndChangesNothing(bool hasLeft)
    {
        string state = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;
        try
        {
            if (hasLeft)
            {
                Directory.CreateDirectory(Path.Combine(state, "certificates"));
            }

            string[] before = Directory.GetFileSystemEntries(state, "*", SearchOption.AllDirectories);
            await using NodeProcess node = NodeProcess.Start(
                "leave",
                "-d",
                state,
                "--executor",
                "process",
                "--listen-control-api",
                "",
                "--listen-remote-api",
                $"127.0.0.1:{ProcessCluster.FreePort()}"
            );

            Assert.Contains(
                "does not contain a cluster node",
                Assert.Single((await node.WaitForExitAsync()).Split('\n')),
                StringComparison.Ordinal
            );
            Assert.Equal(1, node.ExitCode);
            Assert.Equal(before, Directory.GetFileSystemEntries(state, "*", SearchOption.AllDirectories));
        }
        finally
        {
            Directory.Delete(state, recursive: true);
        }
    }

    /// <summary>This node uses the same options as the Debian package and the container image.</summary>
    [Fact]
    public async Task StateDirectory_Lost_LeadsToOneErrorAndNoSecondCluster()
    {
        string state = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;
        string[] options =
        [
            "--no-new-cluster",
            "-d",
            state,
            "--executor",
            "process",
            "--listen-control-api",
            Path.Combine(state, "control.sock"),
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
        ];
        try
        {
            Assert.Equal((1, 78), await StartAsync(options));

            await using NodeProcess init = NodeProcess.Start(["init", .. options]);
            string created = await init.WaitForExitAsync();
            Assert.True(init.ExitCode == 0, created);
            Assert.Contains("  Worker: SWMTKN-1-", created, StringComparison.Ordinal);
            await using (NodeProcess node = NodeProcess.Start(options))
            {
                await Eventually.TrueAsync(
                    () => node.Output.Contains("is running as Manager", StringComparison.Ordinal),
                    () => node.Output,
                    "the manager runs"
                );
                Assert.Equal(0, await node.StopAsync());
            }

            await using NodeProcess again = NodeProcess.Start(["init", .. options]);
            Assert.Contains("already contains a cluster node", await again.WaitForExitAsync(), StringComparison.Ordinal);
            Assert.Equal(1, again.ExitCode);

            Directory.Delete(state, recursive: true);
            Assert.Equal((1, 78), await StartAsync(options));
            Assert.False(Directory.Exists(state));
        }
        finally
        {
            if (Directory.Exists(state))
            {
                Directory.Delete(state, recursive: true);
            }
        }

        static async Task<(int Lines, int ExitCode)> StartAsync(string[] options)
        {
            await using NodeProcess node = NodeProcess.Start(options);
            string output = await node.WaitForExitAsync();
            Assert.Contains("run 'swarmd init' once", output, StringComparison.Ordinal);
            return (output.Split('\n').Length, node.ExitCode);
        }
    }

    [Fact]
    public async Task Init_WithLockedManagers_PrintsTheKeyForTheNextStart()
    {
        string state = Directory.CreateTempSubdirectory("swarm-e2e-").FullName;
        string[] options =
        [
            "-d",
            state,
            "--executor",
            "process",
            "--listen-control-api",
            "",
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
        ];
        try
        {
            await using NodeProcess init = NodeProcess.Start(["init", "--autolock", .. options]);
            string key = (await init.WaitForExitAsync()).Split(' ')[^1].Trim();

            await using NodeProcess node = NodeProcess.Start(["--unlock-key", key, .. options]);
            await Eventually.TrueAsync(
                () => node.Output.Contains("is running as Manager", StringComparison.Ordinal),
                () => node.Output,
                "the manager runs"
            );
            Assert.Equal(0, await node.StopAsync());
        }
        finally
        {
            Directory.Delete(state, recursive: true);
        }
    }

    [Fact]
    public async Task StateDirectory_Empty_IsRejectedInOneLine()
    {
        await using NodeProcess node = NodeProcess.Start("-d", "", "--executor", "process");

        string output = await node.WaitForExitAsync();

        MessageAssert.Mentions(Assert.Single(output.Split('\n')), "Error:", "required", "--state-dir DIR");
        Assert.Equal(1, node.ExitCode);
    }
}

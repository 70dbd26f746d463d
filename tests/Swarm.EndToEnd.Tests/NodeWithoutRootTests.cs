// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs a node as a non-root user.</summary>
[Needs(TestMachine.Root, "setpriv")]
public sealed class NodeWithoutRootTests
{
    [Fact]
    public async Task Worker_BesideANodeOfRoot_RunsProcesses()
    {
        // The manager creates the parent directory of the task cgroups, which only root can write to.
        await using ProcessCluster cluster = await ProcessCluster.StartAsync(workers: 0);
        string home = Directory.CreateDirectory(cluster.StateOf("nobody")).FullName;
        (await Tool.RunProgramAsync("chmod", null, "o+x", cluster.Directory)).Succeeded();
        (await Tool.RunProgramAsync("chown", null, "nobody", home)).Succeeded();
        string[] asNobody = ["--reuid", "nobody", "--regid", "nogroup", "--clear-groups", Tool.Path("swarmd")];
        string[] node = ["-d", Path.Combine(home, "node-2"), "--hostname", "node-2", "--executor", "process"];
        string[] join = ["--join-addr", cluster.Address, "--join-token", cluster.WorkerToken];
        await using NodeProcess worker = NodeProcess.StartProgram("setpriv", [new("HOME", home)], [.. asNobody, .. node, .. join]);
        await cluster.WaitForNodesAsync(2);

        (await cluster.CreateSleeperAsync("web", 1, "--constraint", "node.hostname==node-2")).Succeeded();

        await cluster.WaitForReplicasAsync("web", "1/1");
    }

    [Fact]
    public async Task Node_OfAUserWithoutAHome_DoesNotStart_AndSaysWhy()
    {
        DirectoryInfo directory = Directory.CreateTempSubdirectory("swarm-home-");
        (await Tool.RunProgramAsync("chown", null, "54321", directory.FullName)).Succeeded();
        string[] asUnknownUser = ["--reuid", "54321", "--regid", "54321", "--clear-groups", "env", "-u", "HOME", Tool.Path("swarmd")];
        string[] node = ["-d", Path.Combine(directory.FullName, "node"), "--executor", "process", "--networks", "off"];
        string[] listen =
        [
            "--listen-remote-api",
            $"127.0.0.1:{ProcessCluster.FreePort()}",
            "--listen-control-api",
            Path.Combine(directory.FullName, "sock"),
        ];

        ToolResult result = await Tool.RunProgramAsync("setpriv", null, [.. asUnknownUser, .. node, .. listen]);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains("Set the HOME environment variable", result.Error, StringComparison.Ordinal);
        directory.Delete(recursive: true);
    }
}

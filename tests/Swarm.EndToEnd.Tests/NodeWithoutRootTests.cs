// SPDX-License-Identifier: Apache-2.0
namespace Swarm.EndToEnd.Tests;

/// <summary>Runs a node as another user than root.</summary>
[Needs(TestMachine.Root, "setpriv")]
public sealed class NodeWithoutRootTests
{
    [Fact]
    public async Task Worker_BesideANodeOfRoot_RunsProcesses()
    {
        // The manager creates the directory for the cgroups of tasks. Only root can write to it.
        await using TestCluster cluster = await TestCluster.StartAsync(workers: 0);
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
}

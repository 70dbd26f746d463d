// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Tests that the manager simulation detects nodes that do not reflect their last command.</summary>
public sealed class SimulatedManagersCheckTests
{
    [Fact]
    public void FindProblem_CommandsWithoutEffect_AreFound()
    {
        using var cluster = new SimulatedManagers(seed: 1, nodes: 3);
        cluster.Start();
        cluster.Settle(TimeSpan.FromSeconds(10));
        SimulatedNode manager = cluster.Machines[0];
        SimulatedNode worker = cluster.Machines[1];
        Assert.Null(SimulatedManagersCheck.FindProblem(cluster.Machines));

        worker.Role = NodeRole.Manager;
        AssertProblem($"{worker.Name} must be a Manager", cluster);
        manager.Role = NodeRole.Worker;
        AssertProblem($"{manager.Name} must be a Worker", cluster);
        manager.Role = NodeRole.Manager;
        worker.Role = NodeRole.Worker;

        worker.IsRemoved = true;
        AssertProblem($"{worker.Name} must be removed", cluster);
        worker.IsRemoved = false;

        string id = worker.Id;
        worker.Id = "another-id";
        AssertProblem($"{worker.Name} must be a Worker", cluster);
        worker.Id = id;

        manager.Endpoint = "10.1.0.1:4242";
        AssertProblem($"{manager.Name} must be a Manager", cluster);
    }

    [Fact]
    public void Settle_NodeThatDoesNotExecuteItsCommand_Fails()
    {
        using var cluster = new SimulatedManagers(seed: 1, nodes: 3);
        cluster.Start();
        cluster.Machines[2].Role = NodeRole.Manager;

        TimeoutException e = Assert.Throws<TimeoutException>(() => cluster.Settle(TimeSpan.Zero));

        Assert.Contains("node-3 must be a Manager", e.Message, StringComparison.Ordinal);
    }

    private static void AssertProblem(string expected, SimulatedManagers cluster) =>
        Assert.Contains(expected, SimulatedManagersCheck.FindProblem(cluster.Machines), StringComparison.Ordinal);
}

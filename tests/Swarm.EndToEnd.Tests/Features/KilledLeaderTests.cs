// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.EndToEnd.Tests.Features;

/// <summary>
/// Kills the leader during a job, an update and a task migration, while real processes log what they do to a file. The next leader must
/// finish the work without starting anything twice.
/// </summary>
[Collection(ThreeManagers.Name)]
public sealed class KilledLeaderTests(ThreeManagers cluster) : IAsyncLifetime
{
    private readonly string _directory = Directory.CreateTempSubdirectory("swarm-journal-").FullName;

    private string Journal => Path.Combine(_directory, "journal");

    private string Gate => Path.Combine(_directory, "gate");

    public ValueTask InitializeAsync() => ValueTask.CompletedTask;

    public async ValueTask DisposeAsync()
    {
        await cluster.CleanAsync();
        Directory.Delete(_directory, recursive: true);
    }

    [Fact]
    public async Task Job_EachPartRunsOnce()
    {
        await CreateAsync(
            "import",
            $"echo $SWARM_TASK_SLOT >> {Journal}; until [ -e {Gate} ]; do sleep 0.1; done",
            "--mode",
            "replicated-job",
            "--replicas",
            "6",
            "--max-concurrent",
            "2"
        );
        await UntilStartedAsync(2);

        await cluster.KillLeaderAsync();
        await File.WriteAllTextAsync(Gate, "");

        await cluster.UntilAsync(
            "all parts are complete",
            static r => r.Output.Contains("6/6 completed", StringComparison.Ordinal),
            "service",
            "ls"
        );
        Assert.Equal(["0", "1", "2", "3", "4", "5"], Read().Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Update_EachTaskIsReplacedOnce()
    {
        await CreateAsync(
            "web",
            $"echo $SWARM_TASK_SLOT $COLOUR >> {Journal}; exec sleep 100000",
            "--replicas",
            "4",
            "--env",
            "COLOUR=red"
        );
        await UntilStartedAsync(4);

        (
            await cluster.CtlAsync(
                "service",
                "update",
                "web",
                "--env",
                "COLOUR=blue",
                "--update-parallelism",
                "1",
                "--update-delay",
                "2s",
                "--detach"
            )
        ).Succeeded();
        await UntilStartedAsync(5);
        await cluster.KillLeaderAsync();

        await cluster.UntilAsync(
            "the update is COMPLETED",
            static r => r.Output.Contains("COMPLETED", StringComparison.Ordinal),
            "service",
            "inspect",
            "web"
        );
        Assert.Equal(["1 blue", "1 red", "2 blue", "2 red", "3 blue", "3 red", "4 blue", "4 red"], Read().Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task Rebalance_MovesEachTaskAtMostOnce()
    {
        Node late = await FindNodeAsync("node-3");
        await SetAvailabilityAsync(late, Availability.Pause);
        await CreateAsync("web", $"echo $SWARM_TASK_SLOT >> {Journal}; exec sleep 100000", "--replicas", "6");
        await UntilStartedAsync(6);
        await SetAvailabilityAsync(late, Availability.Active);

        RebalancePlan plan = await cluster.CallAsync(static client => client.Rebalancing.GetPlanAsync());
        Assert.NotEmpty(plan.Moves);
        Assert.All(plan.Moves, move => Assert.Equal(late.Id, move.ToNodeId));
        await cluster.CallAsync(client => client.Rebalancing.StartAsync(plan));
        await UntilStartedAsync(7);
        await cluster.KillLeaderAsync();

        RebalanceStatus status = await cluster.CallAsync(static client => client.Rebalancing.WaitAsync());
        Assert.Equal((RebalanceStatus.Types.State.Completed, (uint)plan.Moves.Count), (status.State, status.Moved));
        Assert.Equal(6 + plan.Moves.Count, Read().Length);
        await cluster.UntilAsync("six tasks run", static r => r.Output.Contains("6/6", StringComparison.Ordinal), "service", "ls");
    }

    // The tasks run on workers, because a killed manager's executor can't start tasks for a while.
    private async Task CreateAsync(string name, string script, params string[] more) =>
        (
            await cluster.CtlAsync([
                "service",
                "create",
                "--name",
                name,
                "--runtime",
                "process",
                "--command",
                "/bin/sh",
                "--args=-c",
                "--args",
                script,
                "--constraint",
                ThreeManagers.OnWorkers,
                "--detach",
                .. more,
            ])
        ).Succeeded();

    private Task UntilStartedAsync(int count) =>
        Eventually.TrueAsync(
            $"{count} tasks have started",
            () => Task.FromResult(Read().Length >= count),
            async () => (await cluster.CtlAsync("task", "ls", "--all")).Output
        );

    private string[] Read() => File.Exists(Journal) ? File.ReadAllLines(Journal) : [];

    private async Task<Node> FindNodeAsync(string hostname) =>
        (await cluster.CallAsync(static client => client.Nodes.ListAsync())).Single(n => n.Description.Hostname == hostname);

    private Task SetAvailabilityAsync(Node node, Availability availability) =>
        cluster.CallAsync(client => client.Nodes.UpdateAsync(node.Id, spec => spec.Availability = availability));
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Scheduler;

namespace Swarm.Hosting.Tests;

public sealed class PlacementFaultTests
{
    private const string Title = "placement plugin 'buggy'";

    private readonly BuggyPlugin _plugin = new();
    private readonly ExtendedCluster _world;

    public PlacementFaultTests() => _world = new(new() { PlacementPlugins = [_plugin] });

    [Theory]
    [InlineData("Filter", false)]
    [InlineData("Filter", true)]
    [InlineData("Reserve", false)]
    [InlineData("Reserve", true)]
    [InlineData("null", false)]
    public void Plugin_Fails_TheTaskWaitsAndIsRetriedWithBackoff(string bug, bool isGlobal)
    {
        _plugin.Bug = bug;
        _world.Create("odd", isGlobal ? null : 1);
        _world.Create("other");
        _world.RunFor(200);

        ClusterTaskStatus status = Assert.Single(_world.Tasks("odd")).Status;
        Assert.Equal((TaskState.Pending, $"no suitable node ({Title} failed)"), (status.State, status.Err));
        Assert.Single(_world.Running("other"));
        _world.UntilDegraded(Title);
        Assert.Equal(9, _world.CountLines("will be retried"));

        _plugin.Bug = "";
        _world.UntilHealthy();
        Assert.Single(_world.Running("odd"));
    }

    [Theory]
    [InlineData("Score", 1)]
    [InlineData("range", 1)]
    [InlineData("Explain", 0)]
    [InlineData("hint", 0)]
    public void Plugin_FailsInAnAdvisoryCall_TheFilterStillDecides(string bug, int running)
    {
        _plugin.Bug = bug;
        _world.Create("odd");
        _world.Create("other");
        _world.RunFor(5);

        _world.UntilDegraded(Title);
        Assert.Equal(running, _world.Running("odd").Length);
        Assert.Single(_world.Running("other"));
        _plugin.Bug = "";
        _world.UntilHealthy();
    }

    [Theory]
    [InlineData("Filter")]
    [InlineData("Reserve")]
    public void Plugin_FailsDuringAnUpdate_TheOldTaskRunsUntilItRecovers(string bug)
    {
        _world.Create("odd");
        _world.RunFor(5);
        string old = Assert.Single(_world.Running("odd")).Id;
        _plugin.Bug = bug;

        _world.Cluster.Call(() =>
            _world.Cluster.Client.Services.UpdateAsync("odd", static s => ServiceBuilder.From(s).Limit(memory: "64m"))
        );
        _world.RunFor(100);

        _world.UntilDegraded(Title);
        Assert.Equal(old, Assert.Single(_world.Running("odd")).Id);
        _plugin.Bug = "";
        _world.Until(() => _world.Running("odd") is [{ Spec.Resources.Limits: not null }]);
    }

    [Fact]
    public void Plugin_FailsDuringRebalancing_OtherServicesStillMove()
    {
        _world.Create("odd", 2);
        _world.Create("other", 2);
        _world.Cluster.AddWorker();
        _world.RunFor(10);
        _plugin.Bug = "Filter";

        Api.Ext.RebalancePlan plan = _world.Cluster.Call(() => _world.Cluster.Client.Rebalancing.GetPlanAsync());

        Assert.Equal(_world.State.GetByName<Service>("other")!.Id, Assert.Single(plan.Moves).ServiceId);
        _world.UntilDegraded(Title);
    }

    [Fact]
    public void Getters_Throw_FailOnlyAtStartup()
    {
        _plugin.Bug = "getter";
        _world.Cluster.LoseLeadership(TimeSpan.Zero);
        _world.RunFor(60);
        _world.Create("odd");
        _world.Until(() => _world.Running("odd").Length == 1);

        PlacementOptions options = new PlacementOptions().WithPlugins([new BuggyPlugin { Bug = "getter" }]);
        Assert.Contains(nameof(BuggyPlugin), Assert.Throws<ArgumentException>(options.Validate).Message, StringComparison.Ordinal);
    }

    /// <summary>Fails only for the service "odd".</summary>
    [Fact]
    public void Filter_ModifiesItsArgumentsAndReturnsAHugeReason_AffectsOnlyItsTask()
    {
        var world = new ExtendedCluster(new() { PlacementPlugins = [new CarelessFilter()] });
        world.Create("odd");
        world.RunFor(5);
        world.Create("other");
        world.RunFor(5);

        ClusterTask waiting = Assert.Single(world.Tasks("odd"));
        Assert.InRange(waiting.Status.Err.Length, 100, 1_000);
        Assert.Empty(waiting.ServiceAnnotations.Labels);
        Assert.Single(world.Running("other"));
    }

    private sealed class CarelessFilter : IFilterPlugin
    {
        public string Name => "careless";

        public string? Filter(PlacementContext context, NodeInfo node)
        {
            node.Node.Spec.Availability = NodeSpec.Types.Availability.Drain;
            context.Get<Service>(context.Task.ServiceId)!.Spec.Replicated.Replicas = 0;
            context.Task.ServiceAnnotations.Labels["seen"] = "yes";
            return context.Task.ServiceAnnotations.Name == "odd" ? new string('x', 3_000_000) : null;
        }
    }

    private sealed class BuggyPlugin : IFilterPlugin, IScorePlugin, IReservePlugin
    {
        public string Bug { get; set; } = "";

        public string Name => Return("getter", null, "buggy");

        public int Weight => Return("getter", null, 1);

        public IReadOnlyList<QueueingHint> QueueingHints =>
            [Return("getter", null, QueueingHint.For<Service>((task, _, _) => Return("hint", task, false)))];

        public string? Filter(PlacementContext context, NodeInfo node) =>
            Return("Filter", context.Task, Has("Explain", context.Task) || Has("hint", context.Task) ? "no license" : null);

        public string Explain(PlacementContext context, string reason, int nodes) => Return("Explain", context.Task, reason);

        public int Score(PlacementContext context, NodeInfo node) => Return("Score", context.Task, Has("range", context.Task) ? 101 : 0);

        public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node) =>
            Return<GenericResource[]>("Reserve", context.Task, Has("null", context.Task) ? [null!] : []);

        private bool Has(string bug, ClusterTask? task) => Bug == bug && task?.ServiceAnnotations.Name is null or "odd";

        private T Return<T>(string call, ClusterTask? task, T value) =>
            Has(call, task) ? throw new InvalidOperationException($"bug in {call}") : value;
    }
}

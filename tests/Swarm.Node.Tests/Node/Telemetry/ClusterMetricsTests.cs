// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.Metrics;
using Swarm.Api;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Runtime;

namespace Swarm.Hosting.Tests;

/// <summary>Tests node and cluster metrics.</summary>
public sealed class ClusterMetricsTests : IDisposable
{
    private readonly NodeWorld _world = new();

    public void Dispose() => _world.Dispose();

    /// <summary>The first node has the same ID in every test, and other test classes run in parallel.</summary>
    [Fact]
    public void Read_NodeOfAnotherTestHasTheSameId_IgnoresIt() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"));
            using var other = new Meter("another test");
            other.CreateObservableGauge("swarm.node.ready", () =>
                new Measurement<long>(0, new KeyValuePair<string, object?>("swarm.node.id", node.NodeId))
            );

            Assert.Single(Read("swarm.node.ready", node));
        });

    [Fact]
    public void Leader_ReportsTheCluster_AWorkerOnlyItself() =>
        _world.Run(async () =>
        {
            SwarmNode manager = await _world.StartAsync(_world.AddMachine("a"));
            SwarmNode worker = await _world.StartAsync(_world.AddMachine("b"), NodeWorld.WorkerOf(manager));
            await _world.WaitUntilAsync(() => worker.Status.IsReady && Read("swarm.cluster.nodes", manager, ("state", "ready")) is [2]);

            Assert.Equal([1], Read("swarm.manager.leading", manager));
            Assert.Equal([2], Read("swarm.manager.nodes.connected", manager));
            Assert.Equal([2], Read("swarm.cluster.objects", manager, ("kind", "node")));
            Assert.Equal([1], Read("swarm.cluster.managers", manager, ("state", "reachable")));
            Assert.Equal([1], Read("swarm.node.ready", worker));
            Assert.All(
                (string[])["swarm.manager.leading", "swarm.manager.nodes.connected", "swarm.cluster.nodes", "swarm.cluster.services"],
                metric => Assert.Empty(Read(metric, worker))
            );
        });

    [Fact]
    public void Service_WithoutANode_IsPendingWithItsReason() =>
        _world.Run(async () =>
        {
            _world.Executors = static host => [new InProcessExecutor(host).Register("work", Work)];
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"));
            await node.Client.Services.CreateAsync(Service("runs"), cancellationToken: TestContext.Current.CancellationToken);
            await node.Client.Services.CreateAsync(
                Service("pending", "node.labels.disk==ssd"),
                cancellationToken: TestContext.Current.CancellationToken
            );

            await _world.WaitUntilAsync(() => Read("swarm.cluster.tasks", node, ("state", "running")) is [1]);

            Assert.Equal([1], Read("swarm.node.tasks", node, ("state", "running")));
            Assert.Equal([1], Read("swarm.cluster.tasks.pending", node, ("reason", "constraint-not-met")));
            Assert.Equal([2], Read("swarm.cluster.services", node));
        });

    [Fact]
    public void Service_ThatFailsAgainAndAgain_IsACrashLoop() =>
        _world.Run(async () =>
        {
            _world.Executors = static host => [new InProcessExecutor(host).Register("work", Fail)];
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"));
            await node.Client.Services.CreateAsync(Service("broken"), cancellationToken: TestContext.Current.CancellationToken);
            await _world.WaitUntilAsync(() => Read("swarm.cluster.tasks.crashing", node) is [1]);
        });

    [Fact]
    public void Queue_WithoutAHost_ReportsItsJobsByState() =>
        _world.Run(async () =>
        {
            const string Metric = "swarm.cluster.work.claims";
            const string Job = "job/mail";
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"));
            await node.Manager!.Writer.SubmitAsync(
                "test",
                static tx => ClaimTransaction.Run(tx, AddJob),
                TestContext.Current.CancellationToken
            );

            await _world.WaitUntilAsync(() => Read(Metric, node, ("work", Job), ("state", "waiting")) is [2]);

            Assert.Equal([0], Read(Metric, node, ("work", Job), ("state", "running")));
            Assert.Equal([1], Read(Metric, node, ("work", Job), ("state", "failed")));

            static void AddJob(ClaimTransaction claims)
            {
                ClaimRecords.Write(claims.Store, new Api.Ext.WorkStatus { Work = Job });
                claims.Enqueue(JobClaims.Create(Job, "a", new()));
                claims.Enqueue(JobClaims.Create(Job, "b", new()));
                claims.End(JobClaims.Create(Job, "c", new()), Api.Ext.Claim.Types.State.Failed);
            }
        });

    [Fact]
    public void Problems_FeatureThrows_NamesIt() =>
        _world.Run(async () =>
        {
            SwarmNode node = await _world.StartAsync(_world.AddMachine("a"));

            Store.StoreView state = node.Manager!.Writer.Committed;

            KeyValuePair<ClusterProblem, int> found = Assert.Single(
                ClusterProblems.Find(state, [], default, new BrokenFeature().FindProblems(state, []))
            );

            Assert.Equal(new ClusterProblem("feature-failed", "", "broken"), found.Key);
        });

    private static Task Fail(InProcessTaskContext context, CancellationToken stop) =>
        Task.FromException(new InvalidOperationException($"{context.TaskName} is broken"));

    private static async Task Work(InProcessTaskContext context, CancellationToken stop) =>
        await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, stop);

    private static ServiceSpec Service(string name, params string[] constraints) =>
        new()
        {
            Annotations = new Annotations { Name = name },
            Task = new TaskSpec
            {
                Generic = InProcessExecutor.Pack(new Api.Ext.InProcessSpec { Name = "work" }),
                Placement = new Placement { Constraints = { constraints } },
            },
            Replicated = new ReplicatedService { Replicas = 1 },
        };

    private IReadOnlyList<double> Read(string metric, SwarmNode node, params (string Name, string Value)[] labels)
    {
        using var recorder = new MetricRecorder(
            metric,
            _world.Machines.Single(m => m.Directory.Identity.Load(null)?.NodeId == node.NodeId).Meters
        );
        return recorder.Read([("swarm.node.id", node.NodeId), .. labels]);
    }

    private sealed class BrokenFeature : ManagerFeature
    {
        public override string Name => "broken";

        public override void Configure(FeatureBuilder builder) =>
            builder.FindProblems = static (_, _) => throw new InvalidOperationException();
    }
}

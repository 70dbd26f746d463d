// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;
using UpdateState = Swarm.Api.UpdateStatus.Types.UpdateState;

namespace Swarm.Docker.Tests;

/// <summary>Tests in which engines stop for a minute during a rollout.</summary>
public sealed class EngineFailureRolloutTests
{
    private const int Replicas = 9;
    private static readonly TimeSpan Minute = TimeSpan.FromSeconds(60);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task EnginesStopForAMinute_OneKeepsItsContainersAndOneDoesNot_RolloutGoesOnAndEnds()
    {
        await using EngineFailureCluster on = await EngineFailureCluster.StartAsync(
            new() { Name = "keeps", LiveRestore = true },
            new() { Name = "loses" },
            new() { Name = "stays" }
        );
        Service service = await on.CreateAsync(Spec());
        ulong old = service.SpecVersion.Index;
        string keeps = NodeOf(on, 0),
            loses = NodeOf(on, 1);

        await on.Client.Services.EditAsync(service.Id, s => s.Task.Container.Env.Add("VERSION=2"), cancellationToken: Cancel);
        await on.WaitUntilAsync("half of the rollout is done", state => New(state).Length >= 2);
        await Task.WhenAll(on.Engines[0].StopAsync(Cancel), on.Engines[1].StopAsync(Cancel));
        var stopped = Stopwatch.StartNew();
        Assert.NotEqual(UpdateState.Completed, State(on.Cluster.State));

        // The waiting tasks report the reason.
        ClusterTask waiting = await on.UntilTaskAsync(service, "a task reports that its engine is not reachable", t =>
            t.Status.Err.Contains("cannot be reached", StringComparison.Ordinal)
        );
        Assert.Contains(waiting.NodeId, new[] { keeps, loses });
        Uri gone = on.Engines[waiting.NodeId == keeps ? 0 : 1].Endpoint;
        Assert.StartsWith($"the Docker Engine at {gone.OriginalString} cannot be reached: ", waiting.Status.Err, StringComparison.Ordinal);

        // The agents are still running, so no node is DOWN. On a busy machine, a session may drop and reconnect.
        await EngineFailureCluster.HoldsAsync(Minute - stopped.Elapsed, () =>
            Assert.All(on.Cluster.State.All<Node>(), n => Assert.NotEqual(NodeStatus.Types.State.Down, n.Status.State))
        );
        await on.WaitUntilAsync("all nodes are READY", state => state.All<Node>().All(n => n.Status.State == NodeStatus.Types.State.Ready));
        Assert.NotEqual(UpdateState.Completed, State(on.Cluster.State));
        await Task.WhenAll(on.Engines[0].RestartAsync(Cancel), on.Engines[1].RestartAsync(Cancel));

        await on.WaitUntilAsync("the rollout has ended", state => State(state) == UpdateState.Completed && New(state).Length == Replicas);
        await on.UntilContainersMatchAsync();
        Assert.Equal(Replicas, New(on.Cluster.State).Select(t => t.Slot).Distinct().Count());

        UpdateState? State(StoreView state) => state.Get<Service>(service.Id)!.UpdateStatus?.State;
        ClusterTask[] New(StoreView state) => [.. EngineFailureCluster.Running(state, service).Where(t => t.SpecVersion.Index != old)];
    }

    private static string NodeOf(EngineFailureCluster on, int engine) => on.Cluster.Nodes[engine + 1].Id;

    // Tasks fail when their engine stops. Without this setting, the rollout would pause after the first failure.
    private static ServiceSpec Spec()
    {
        ServiceSpec spec = EngineFailureCluster.Spec("web", Replicas);
        spec.Update = new UpdateConfig
        {
            Parallelism = 1,
            Delay = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(300)),
            Monitor = Duration.FromTimeSpan(TimeSpan.FromMilliseconds(300)),
            FailureAction = UpdateConfig.Types.FailureAction.Continue,
        };
        return spec;
    }
}

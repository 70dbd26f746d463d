// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Availability = Swarm.Api.VolumeSpec.Types.VolumeAvailability;

namespace Swarm.Testing.Tests;

/// <summary>
/// Tests a single-task volume in simulated clusters whose nodes, managers and storage plugin fail. The simulated storage system reports any
/// call that would corrupt data.
/// </summary>
public sealed class VolumeScenarioTests
{
    private const string Data = "data";
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(15);

    private readonly SimulatedStorage _storage = new();

    [Theory]
    [Slow(KeepFirstRow = true)]
    [InlineData(1ul)]
    [InlineData(2ul)]
    [InlineData(3ul)]
    [InlineData(4ul)]
    [InlineData(5ul)]
    public void Faults_ServiceAlwaysGetsItsVolumeBack(ulong seed)
    {
        SimulatedCluster cluster = Start(seed);
        var calls = new RetryingCalls(cluster, static _ => { });
        SeededRandom random = cluster.Loop.ForkRandom();
        _storage.Fail = _ => random.Next(5) == 0 ? StatusCode.Unavailable : null;
        string volume = Create(cluster, calls);

        for (int round = 0; round < 6; round++)
        {
            SimulatedClusterNode user = FindUser(cluster);
            cluster.LoseLeadership(random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(10)));
            if (round % 2 == 0)
            {
                cluster.Crash(user);
                cluster.Loop.RunFor(random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromMinutes(1)));
                cluster.Restart(user);
            }
            else
            {
                Assert.True(cluster.Workload.Fail(Assert.Single(cluster.Workload.Running).TaskId));
            }

            cluster.Loop.RunFor(TimeSpan.FromSeconds(30));
            WaitForUser(cluster);
        }

        SetAvailability(Availability.Drain);
        WaitFor(cluster, () => cluster.Workload.Running.Count == 0 && _storage.NodesOf(Data).Count == 0, "the drained volume is released");

        SetAvailability(Availability.Active);
        WaitForUser(cluster);

        string service = Assert.Single(cluster.State.All<Service>()).Id;
        Run(calls, () => cluster.Client.Services.RemoveAsync(service));
        WaitFor(cluster, () => cluster.State.Get<Volume>(volume)!.PublishStatus.Count == 0, "the volume is released");
        Run(calls, () => cluster.Client.Volumes.RemoveAsync(volume));
        WaitFor(cluster, () => cluster.State.Get<Volume>(volume) is null && _storage.Volumes.Count == 0, "the volume is deleted");
        Assert.Empty(_storage.Violations);

        void SetAvailability(Availability availability) =>
            calls.Run(() => cluster.Client.Volumes.UpdateAsync(volume, spec => spec.Availability = availability));
    }

    [Fact]
    public void LostNode_VolumeMovesAfterTheNodeWasRemoved()
    {
        SimulatedCluster cluster = Start(seed: 1);
        Create(cluster, new RetryingCalls(cluster, static _ => { }));
        SimulatedClusterNode lost = FindUser(cluster);
        cluster.Crash(lost);
        cluster.Loop.RunFor(TimeSpan.FromMinutes(5));
        Assert.Empty(cluster.Workload.Running);

        _storage.Destroy(lost.Name);
        string id = cluster.State.All<Node>().Single(n => n.Description.Hostname == lost.Name).Id;
        cluster.Call(() => cluster.Client.Nodes.RemoveAsync(id, force: true));
        WaitForUser(cluster);

        Assert.NotEqual(lost, FindUser(cluster));
        Assert.Empty(_storage.Violations);
    }

    private static void Run(RetryingCalls calls, Func<Task> call) =>
        calls.Run(async () =>
        {
            await call();
            return true;
        });

    private static void WaitFor(SimulatedCluster cluster, Func<bool> condition, string what) =>
        Assert.True(cluster.Loop.RunUntil(condition, Limit), $"seed {cluster.Loop.Seed}: this did not happen: {what}");

    private static SimulatedClusterNode FindUser(SimulatedCluster cluster) =>
        cluster.Nodes.Single(n => n.Name == Assert.Single(cluster.Workload.Running).Node);

    private SimulatedCluster Start(ulong seed)
    {
        var cluster = new SimulatedCluster(
            new SimulatedClusterOptions
            {
                Seed = seed,
                Workers = 3,
                CreateVolumePlugins = node => _storage.CreatePlugins(node),
                MaxCommitDelay = TimeSpan.FromMilliseconds(50),
            }
        );
        cluster.Start();
        return cluster;
    }

    // Creates a volume and a single-task service that uses it. Returns the volume ID.
    private string Create(SimulatedCluster cluster, RetryingCalls calls)
    {
        string id = calls
            .Run(() => cluster.Client.Volumes.CreateAsync(Swarm.Core.VolumeBuilder.Create(Data, SimulatedStorage.PluginName)))
            .Id;
        calls.Run(() => cluster.Client.Services.CreateAsync(TestWorkload.Service("db", replicas: 1, spec =>
                {
                    spec.Task.ResourceReferences.Add(new ResourceReference { ResourceId = Data, ResourceType = ResourceType.Volume });
                    spec.Task.Placement = new Placement { Constraints = { "node.role==worker" } };
                })));
        WaitForUser(cluster);
        return id;
    }

    // Waits until the task is running and the volume is available only on its node.
    private void WaitForUser(SimulatedCluster cluster) =>
        WaitFor(
            cluster,
            () =>
                cluster.Workload.Running is [{ } task]
                && _storage.NodesOf(Data) is [{ } node]
                && node == task.Node
                && cluster.IsConverged(),
            "the service runs with its volume"
        );
}

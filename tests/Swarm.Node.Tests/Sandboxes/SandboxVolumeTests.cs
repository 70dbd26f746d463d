// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Fake volumes hold no files, so these tests compare their identities, which change whenever one is created again.</summary>
public sealed class SandboxVolumeTests
{
    private static readonly ContainerSandboxBuilder Home = Anywhere.Container(static c => c.Volume("home", "/home"));
    private static readonly ContainerSandboxBuilder HomeOnWorker = Home.Constraint("node.hostname==worker");

    [Fact]
    public void SandboxesAndRuns_GoToTheirVolume_EvenIfItsNodeIsTheBusiest()
    {
        using SandboxWorld world = Create();
        string[] volume = CreateVolume(world);
        world.Open(Box, "bob");

        Sandbox again = world.Open(Home);
        RunResult read = world.Run(AnywhereRun.Command("cat").Container(static c => c.Volume("home", "/home", readOnly: true)));

        Assert.Equal(world.Worker.Node.NodeId, again.NodeId);
        Assert.True(read.IsSuccess);
        Assert.Equal(volume, Copies(world));
        Assert.NotEqual(again.NodeId, world.Open(Home.Label(LocalVolumes.StayLabel.Name, "false"), "cache").NodeId);
    }

    [Fact]
    public void NewVolume_OfSandboxesThatStartTogether_IsCreatedOnce()
    {
        using SandboxWorld world = Create();

        world.Call(c => c.Sandboxes.SetPoolAsync("pool", Home, size: 4));
        world.Until(() => world.Started.Count == 4);

        Assert.Single(Copies(world));
    }

    [Fact]
    public void Volume_WithoutALocation_IsFoundInItsNodesReport_EvenIfThatNodeIsDown()
    {
        using SandboxWorld world = Create();
        string[] volume = CreateVolume(world);
        world.RunFor(30);
        Write(world, static tx => tx.Remove<Resource>(DataLocationRecords.GetStandaloneId("home")));
        world.CutPower(world.Worker);
        world.RunFor(60);

        AssertFailsToStart(world, "DOWN");
        Assert.Equal(volume, Copies(world));
    }

    [Fact]
    public void Node_IsDown_SandboxesWaitForIt_AndItsVolumeCannotBeRemoved()
    {
        using SandboxWorld world = Create();
        string[] volume = CreateVolume(world);
        world.CutPower(world.Worker);
        world.RunFor(60);

        AssertFailsToStart(world, "worker (volume home), which is DOWN");
        AssertCannotRemove(world, "worker is down");
        Task<Sandbox> waiting = world.Begin(c => c.Sandboxes.GetOrCreateAsync("alice", Home));
        world.RunFor(5);
        world.Start(world.Worker);

        Assert.Equal(world.Await(waiting).NodeId, world.Worker.Node.NodeId);
        Assert.Equal(volume, Copies(world));
    }

    [Fact]
    public void Node_IsFull_SandboxesWaitForRoom()
    {
        using SandboxWorld world = Create();
        string[] volume = CreateVolume(world);
        Sandbox large = world.Open(Box.Limit(memory: "64g"), "large");

        AssertFailsToStart(world, "memory");
        Task<Sandbox> waiting = world.Begin(c => c.Sandboxes.GetOrCreateAsync("alice", Home));
        world.RunFor(5);
        world.Call(() => large.RemoveAsync());

        world.Await(waiting);
        Assert.Equal(volume, Copies(world));
    }

    [Fact]
    public void Node_WasRemoved_ItsVolumeMustBeRemovedToo()
    {
        using SandboxWorld world = Create();
        CreateVolume(world);
        string nodeId = world.Worker.Node.NodeId;
        world.CutPower(world.Worker);
        world.Call(() => world.Machines[0].Node.Client.Nodes.RemoveAsync(nodeId, force: true));

        AssertFailsToStart(world, "not in the cluster");
        Assert.True(Remove(world));
        Assert.NotEqual(nodeId, world.Open(Home).NodeId);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(60)]
    public void Volume_WasPruned_IsNeverReplacedSilently(int secondsSinceThePrune)
    {
        using SandboxWorld world = Create();
        CreateVolume(world);
        world.RunFor(30);
        world.Worker.Engine.Volumes.Identities.Clear();
        world.RunFor(secondsSinceThePrune);

        AssertFailsToStart(world, "no longer exists");
        Assert.Empty(Copies(world));
        Assert.True(Remove(world));
        world.Open(Home);
    }

    [Fact]
    public void Volume_OfAShortRun_IsProtectedToo()
    {
        using SandboxWorld world = Create();
        world.Run(BoxRun.Command("cat").Container(static c => c.Volume("home", "/home")));
        world.AssertCleansUp();
        world.Worker.Engine.Volumes.Identities.Clear();

        AssertFailsToStart(world, "no longer exists");
    }

    [Fact]
    public void Remove_FailsWhileInUse_AndThenLetsTheNameStartFresh()
    {
        using SandboxWorld world = Create();
        Assert.False(Remove(world));
        Sandbox box = world.Open(HomeOnWorker);
        string[] old = Copies(world);
        world.RunFor(30);
        AssertCannotRemove(world, "sandbox 'alice'");
        world.Worker.Engine.Latency = Seconds(0.5);

        world.Call(() => box.RemoveAsync());
        Assert.True(Remove(world));

        Assert.Empty(Copies(world));
        Assert.Empty(world.State.ResourcesByKind(DataLocationRecords.Kind));

        // The node's last report still lists the old volume.
        box = world.Open(Home);
        string[] fresh = Copies(world);
        world.Call(() => box.RemoveAsync());
        world.RunFor(60);
        world.Open(Home);
        Assert.NotEqual(old, fresh);
        Assert.Equal(fresh, Copies(world));
    }

    [Fact]
    public void Service_WithTheSameVolume_FindsItsData_AndKeepsItFromBeingRemoved()
    {
        using SandboxWorld world = Create();
        CreateVolume(world);
        world.Open(Box, "bob");

        ServiceBuilder spec = ServiceBuilder.Replicated("db", 1).Image("box").Container(static c => c.Volume("home", "/data"));
        string id = world.Call(c => c.Services.CreateAsync(spec)).Id;
        world.RunFor(5);

        Assert.Equal(world.Worker.Node.NodeId, Assert.Single(world.State.TasksByService(id)).NodeId);
        AssertCannotRemove(world, "service db");
    }

    [Fact]
    public void Locations_AtTheLimit_RejectNewVolumes_AndAreNeverEvicted()
    {
        using SandboxWorld world = Create();
        CreateVolume(world);
        foreach (int[] batch in Enumerable.Range(1, StandaloneVolumes.MaxLocations - 1).Chunk(100))
        {
            Write(world, tx => Array.ForEach(batch, i => DataLocationController.Write(
                        tx,
                        DataLocationRecords.GetStandaloneId($"v{i}"),
                        new DataLocation
                        {
                            Source = $"v{i}",
                            Volume = $"v{i}",
                            NodeId = world.Worker.Node.NodeId,
                        }
                    )));
        }

        ContainerSandboxBuilder another = Anywhere.Container(static c => c.Volume("another", "/home"));
        world.RunFor(30);

        Assert.Equal(SwarmErrorCode.ResourceExhausted, Assert.Throws<SwarmException>(() => world.Open(another, "bob")).Code);
        Assert.Equal(world.Worker.Node.NodeId, world.Open(Home).NodeId);
        Assert.True(world.Call(c => c.Volumes.RemoveLocalAsync("v1")));
        world.Open(another, "bob");
    }

    /// <summary>Kills a machine during each call. Only a removal may change the volume, and it must always take effect.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [Slow]
    public void RandomCrashes_NeverReplaceOrDuplicateAVolume(ulong seed)
    {
        using SandboxWorld world = Create(managers: 3);
        world.Machines.ForEach(static machine => machine.Engine.Latency = Seconds(0.05));
        var random = new SeededRandom(seed);
        string[] volume = [];
        for (int round = 0; round < 25; round++)
        {
            Sandbox box = Disturb(c => c.Sandboxes.GetOrCreateAsync($"visit-{round}", Home));
            Assert.Single(Copies(world));
            Assert.Equal(volume is [] ? Copies(world) : volume, Copies(world));
            volume = Copies(world);

            // Otherwise, the scheduler would choose the same node again anyway.
            world.Open(Anywhere.Constraint($"node.id=={box.NodeId}"), $"load-{round}");
            Disturb(c => c.Sandboxes.RemoveAsync(box.Id));
            if (random.Next(2) == 0)
            {
                Disturb(c => c.Volumes.RemoveLocalAsync("home"));
                Assert.Empty(Copies(world));
                Assert.Empty(world.State.ResourcesByKind(DataLocationRecords.Kind));
                volume = [];
            }
        }

        T Disturb<T>(Func<SwarmClient, Task<T>> call)
        {
            SandboxMachine victim = random.Next(2) == 0 ? world.FindLeader()! : world.Machines[random.Next(world.Machines.Count)];
            Task<T> first = world.Begin(call, world.Machines.First(machine => machine != victim));
            world.RunFor(random.Next(250) / 1000.0);
            world.Crash(victim);
            world.RunFor(random.Next(20));
            world.Start(victim);
            world.Await(victim.Started);
            world.Until(() => first.IsCompleted);
            world.RunFor(5);

            // A call may fail with a clear error, but must then succeed once the cluster is healthy.
            return first.Exception?.InnerException is SwarmException ? world.Call(call) : world.Await(first);
        }
    }

    private static string[] Copies(SandboxWorld world) =>
        [.. world.Machines.SelectMany(static m => m.Engine.Volumes.Identities.Select(v => $"{m.Name} {v.Key} {v.Value}"))];

    private static string[] CreateVolume(SandboxWorld world)
    {
        Sandbox first = world.Open(HomeOnWorker);
        world.Call(() => first.RemoveAsync());
        world.AssertCleansUp();
        return [Assert.Single(Copies(world))];
    }

    private static void Write(SandboxWorld world, Action<Store.IStoreTransaction> write) =>
        world.Call(() => world.Machines[0].Node.Manager!.Writer.SubmitAsync("test", write));

    private static bool Remove(SandboxWorld world) => world.Call(c => c.Volumes.RemoveLocalAsync("home"));

    private static void AssertCannotRemove(SandboxWorld world, string reason)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => Remove(world));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }

    private static void AssertFailsToStart(SandboxWorld world, string reason)
    {
        SandboxStoppedException error = Assert.Throws<SandboxStoppedException>(() => world.Open(Home));
        Assert.Equal(RunOutcome.FailedToStart, error.Outcome);
        Assert.Contains(reason, error.Message, StringComparison.Ordinal);
    }
}

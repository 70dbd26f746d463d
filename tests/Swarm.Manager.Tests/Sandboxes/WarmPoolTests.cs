// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Manager.Tests.Sandboxing.SandboxWorld;
using NodeState = Swarm.Api.NodeStatus.Types.State;
using State = Swarm.Api.Ext.SandboxInfo.Types.State;

namespace Swarm.Manager.Tests.Sandboxing;

public sealed class WarmPoolTests
{
    [Fact]
    public void Claims_AtTheSameTime_GetDifferentInstances()
    {
        SandboxWorld world = CreateFilled(3);

        List<SandboxInfo> claimed = world.ClaimTogether(8, "user");

        Assert.Equal(8, claimed.DistinctBy(static s => s.TaskId).Count());
        Assert.Equal(3, claimed.Count(static s => s.State == State.Running));
        Assert.Equal(claimed[0].TaskId, world.Claim("user0").TaskId);
        Assert.Equal(8 + 3, world.Tasks.Length);
    }

    [Fact]
    public void UpdateAndRemoval_AffectOnlyUnclaimedInstances()
    {
        SandboxWorld world = CreateFilled(3);
        SandboxInfo alice = world.Claim("alice");
        world.Wait(1);
        ulong index = world.World.State.Index;
        world.SetPool(Spec(), 3);
        Assert.Equal(index, world.World.State.Index);

        world.SetPool(Spec(static s => s.Task.Container.Image = "lab:2"), 3);
        Assert.Equal("lab:2", world.Claim("bob").Image);
        world.Call(c => c.RemovePoolAsync(new() { Name = "pool" }));

        Assert.Equal(alice, world.Claim("alice"));
        Assert.Equal(2, world.Tasks.Count(static task => task.MustRun()));
        AssertFails(StatusCode.NotFound, () => world.Claim("carol"));
    }

    [Fact]
    public void Claim_NodeIsDisconnected_SkipsItsInstances()
    {
        SandboxWorld world = CreateFilled(1);
        world.SetNodeState(NodeState.Disconnected);

        Assert.Equal(State.Pending, world.Claim("alice").State);
    }

    [Fact]
    public void Refill_InstancesFail_BacksOffAndExplains()
    {
        var world = new SandboxWorld();
        world.SetPool(Spec(), 100);
        foreach (int delay in new[] { 1, 2, 4 })
        {
            Assert.Equal(16, world.Tasks.Length);
            world.Report(TaskState.Rejected, "no such image");
            world.Wait(delay - 0.3);
            Assert.Empty(world.Tasks);
            Assert.Contains("no such image", world.Pool.Message, StringComparison.Ordinal);
            world.Wait(0.6);
        }
    }

    [Fact]
    public void SetPool_InvalidSpec_IsRejected()
    {
        var world = new SandboxWorld();

        AssertFails(StatusCode.InvalidArgument, () => world.SetPool(Spec(static s => s.Labels[TaskSettings.HoldLabel.Name] = "true"), 1));
        AssertFails(StatusCode.InvalidArgument, () => world.SetPool(Spec(static s => s.Labels["note"] = new string('x', 5000)), 1));
        AssertFails(StatusCode.InvalidArgument, () => world.SetPool(Spec(static s => s.Task.Container.Image = ""), 0));
    }

    [Fact]
    [Level(TestLevel.Long)]
    public void Claim_With10000Sandboxes_AllocatesAboutAsMuchAsWith100()
    {
        long small = MeasureClaim(100);

        // The store's trees get deeper. A scan would allocate megabytes.
        Assert.InRange(MeasureClaim(10_000), 1, 2 * small);
    }

    private static long MeasureClaim(uint total)
    {
        const int Batch = 40;
        var world = new SandboxWorld(verifies: false);
        world.SetPool(Spec(static s => s.Lifetime = Seconds(3600)), total / 5);
        for (int i = 0; i < total * 4 / 5 / Batch; i++)
        {
            world.ClaimTogether(Batch, $"user{i}-");
            world.Report(TaskState.Running);
        }

        Fill(world);
        Assert.Equal((int)total, world.Tasks.Length);
        List<long> costs = [];
        List<TimeSpan> times = [];
        for (int i = 0; i < 9; i++)
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            long started = TimeProvider.System.GetTimestamp();
            Assert.Equal(State.Running, world.Claim($"measured{i}").State);
            world.Wait(0.05);
            costs.Add(GC.GetAllocatedBytesForCurrentThread() - before);
            times.Add(TimeProvider.System.GetElapsedTime(started));
        }

        TestContext.Current.TestOutputHelper?.WriteLine(
            $"Median claim with {total} sandboxes: {times.Order().ElementAt(4).TotalMicroseconds} µs"
        );
        return costs.Min();
    }

    private static SandboxWorld CreateFilled(uint size)
    {
        var world = new SandboxWorld();
        world.SetPool(Spec(), size);
        Fill(world);
        return world;
    }

    private static void Fill(SandboxWorld world)
    {
        uint size = world.Pool.Size;
        for (int round = 0; round < size && world.Pool.Ready < size; round++)
        {
            world.Report(TaskState.Running);
        }

        Assert.Equal(size, world.Pool.Ready);
    }
}

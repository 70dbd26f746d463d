// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>How a list of domains gets from the builder to the node. Fake containers accept it, but enforce nothing.</summary>
public sealed class AllowedDomainsTests
{
    private static readonly ContainerSandboxBuilder Open = Box.AllowDomains("B.test.", "*.a.test").AllowEgress("10.0.0.0/8");

    [Fact]
    public void Task_HasNoNetwork_AndNeedsACapableNodeButNoRoot()
    {
        using var world = Create();

        Sandbox box = world.Open(Open);

        ClusterTask task = world.State.Get<ClusterTask>(box.TaskId)!;
        string?[] needs = [.. task.Spec.Placement.Constraints.Select(NodeCapabilities.FromConstraint)];
        Assert.Equal("*.a.test,10.0.0.0/8,b.test", GetStored(world));
        Assert.Equal(EgressPolicy.NoneText, EgressPolicy.GetText(task.Spec.Container));
        Assert.Contains(NodeCapabilities.Domains, needs);
        Assert.DoesNotContain(NodeCapabilities.Egress, needs);
        Assert.Empty(world.Call(_ => box.ListRefusedConnectionsAsync()));
        RunAssert.Is(RunOutcome.Exited, world.Run(BoxRun.Command("cat").Input("1").AllowDomains("a.test")), "1");
    }

    [Fact]
    public void Change_IsStoredBeforeItReturns_AndTheOriginalSpecDoesNotUndoIt()
    {
        using var world = Create();
        Sandbox box = world.Open(Open);
        world.Crash(world.Worker);

        Task<bool> closing = world.Begin(async _ =>
        {
            await box.SetAllowedDomainsAsync([]);
            return GetStored(world).Length == 0;
        });
        world.RunFor(30);
        Assert.False(closing.IsCompleted);
        world.Start(world.Worker);

        Assert.True(world.Await(closing));
        Assert.Equal(box.TaskId, world.Open(Open).TaskId);
        world.RunFor(5);
        Assert.Equal("", GetStored(world));
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Open(Open.AllowDomains("c.test")));
    }

    [Fact]
    public void Change_AffectsOnlyTheClaimedInstance_AndWorksWhileItIsStarting()
    {
        using var world = Create();
        world.Call(static c => c.Sandboxes.SetPoolAsync("pool", Box.AllowDomains(), size: 1));
        Sandbox claimed = world.Call(static c => c.Sandboxes.ClaimAsync("pool", "bob"));
        _ = world.Begin(static c => c.Sandboxes.GetOrCreateAsync("alice", Open.ReadyOnPort(81)));
        world.RunFor(5);
        Sandbox starting = world.Find()!;

        world.Call(() => claimed.SetAllowedDomainsAsync(["b.test"]));
        world.Call(() => starting.SetAllowedDomainsAsync(["a.test"]));

        Assert.Equal(SandboxState.Starting, starting.State);
        Assert.Equal(
            ["", "a.test", "b.test"],
            world.Worker.Directory.Tasks.Tasks.Select(static t => $"{AllowedDomains.Of(t.Task)}").Order()
        );
    }

    [Fact]
    public void Changes_InOneLogEntry_AllSucceed()
    {
        using var world = Create();
        Sandbox box = world.Open(Open);

        world.Call(() => Task.WhenAll(Enumerable.Range(0, 8).Select(_ => box.SetAllowedDomainsAsync(["c.test"]))));

        Assert.Equal(8, AllowedDomains.GetVersion(world.State.Get<ClusterTask>(box.TaskId)!));
    }

    [Fact]
    public void Change_WhileSuspendedOrResumed_AppliesToEveryLaterTask()
    {
        using var world = Create();
        Sandbox box = world.Open(Open.SuspendWhenIdle(TimeSpan.FromMinutes(5)));
        Sandbox stale = world.Find()!;
        world.Call(() => box.SuspendAsync());

        world.Call(() => box.SetAllowedDomainsAsync(["c.test"]));
        world.Call(() => box.WaitUntilReadyAsync());
        Assert.Equal("c.test", GetRunning());

        world.Call(() => stale.SetAllowedDomainsAsync([]));
        Assert.Equal("", GetRunning());

        world.Call(() => box.SuspendAsync());
        world.Call(() => box.WaitUntilReadyAsync());
        Assert.Equal("", GetRunning());
        Assert.Empty(world.Call(_ => stale.ListRefusedConnectionsAsync()));

        string GetRunning() =>
            AllowedDomains
                .Of(world.Worker.Directory.Tasks.Tasks.Single(static t => t.Status?.State == Api.TaskState.Running).Task)
                .ToString();
    }

    [Fact]
    public void ConflictingSettings_AreRejected()
    {
        using var world = Create();
        SandboxBuilder[] invalid =
        [
            Open.AllowInternet(),
            Open.Trusted(),
            Box.Network("bridge").AllowDomains(),
            Open.Container(static c => c.Privileged()),
            Open.Container(static c => c.AddCapability("CAP_SYS_ADMIN")),
        ];
        ServiceBuilder service = ServiceBuilder.Replicated("web").Image("box").Label(AllowedDomains.Label, "a.test");
        Sandbox closed = world.Open(Box, "bob");

        Assert.All(invalid, spec => RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Open(spec)));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, static () =>
            Open.AllowDomains([.. Enumerable.Range(0, 256).Select(static i => $"n{i}")])
        );
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Call(c => c.Services.CreateAsync(service)));
        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Call(() => closed.SetAllowedDomainsAsync(["a.test"])));
        world.Call(() => closed.RemoveAsync());
        RunAssert.Stopped(RunOutcome.Canceled, () => world.Call(() => closed.SetAllowedDomainsAsync([])));
    }

    private static string GetStored(SandboxWorld world) => AllowedDomains.Of(world.Worker.Directory.Tasks.Tasks.Single().Task).ToString();
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>How sandboxes are created, claimed, found and removed.</summary>
public sealed class SandboxLifetimeTests
{
    private static readonly ContainerSandboxBuilder Idle = Box.ExpireWhenIdle(Seconds(16));

    [Fact]
    public void IdsAndLabels_MatchExactly_AndAChangedSpecIsRejected()
    {
        using var world = Create();
        Sandbox alice = world.Open(Box.Label("course", "python"));
        world.Open(Box.Label("course", "python-2"), "Alice");
        world.Run(BoxRun.Command("cat").Label("course", "python"), "run");

        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Open(Box.Env("VERSION", "2")));
        Assert.False(world.Call(static c => c.Sandboxes.RemoveAsync("alic")));
        Assert.Equal(alice.TaskId, world.Find()!.TaskId);
        Assert.Equal("alice", Assert.Single(world.List(new() { Labels = { ["course"] = "python" } })).Id);
        Assert.Equal(3, world.List(new() { IncludeRuns = true }).Count);
        Assert.Equal(TimeSpan.FromHours(1), (alice.ExpiresAt - alice.CreatedAt));
    }

    [Fact]
    public void ExitedSandbox_IsNotReplaced_AndItsHandleNeverReachesASuccessor()
    {
        using var world = Create();
        using var notes = new MemoryStream();
        Sandbox old = world.Open(Box);
        world.Call(() => old.Files.WriteAsync("/notes", "kept"));

        world.Started[0].RunOutOfMemory();

        RunAssert.Stopped(RunOutcome.OutOfMemory, () => world.Call(_ => old.ExecAsync(["cat"])));
        world.RunFor(30);
        RunAssert.Stopped(RunOutcome.OutOfMemory, () => world.Open(Box));
        world.Call(() => old.Files.ReadAsync("/notes", notes));
        Assert.Equal("kept"u8.ToArray(), notes.ToArray());

        world.Call(() => old.RemoveAsync());
        world.AssertCleansUp();
        Sandbox successor = world.Open(Box);
        world.Call(() => old.RemoveAsync());
        Assert.Throws<SandboxStoppedException>(() => world.Call(() => old.ExtendAsync(Seconds(1))));
        RunAssert.Slept(world.Call(_ => successor.ExecAsync(["sleep", "1"])));
    }

    [Fact]
    public void FailedStart_FreesTheId()
    {
        using var world = Create();

        RunAssert.Stopped(RunOutcome.FailedToStart, () => world.Open(Sandbox.Image("missing")));
        RunAssert.Stopped(RunOutcome.FailedToStart, () => world.Open(Box.ReadyOnPort(1).StartTimeout(Seconds(5))));

        world.AssertCleansUp();
        Assert.Equal(SandboxState.Running, world.Open(Box).State);
    }

    [Theory]
    [InlineData("power cut", true)]
    [InlineData("power cut", false)]
    [InlineData("drain", false)]
    [InlineData("start timeout", false)]
    public void CreationThatWasInterrupted_IsRepeatedByTheNextCall(string cause, bool isWorkspace)
    {
        using var world = Create();
        string program = world.Install(process =>
        {
            // Only the second attempt gets ready.
            if (world.Started.Count > 1)
            {
                process.Listen(EchoPort, static _ => Task.CompletedTask);
            }

            return process.RunUntilKilledAsync();
        });
        ContainerSandboxBuilder spec = Box.Command(program).ReadyOnPort(EchoPort).StartTimeout(Seconds(30));
        spec = isWorkspace ? spec.SuspendWhenIdle(Seconds(600)) : spec;
        using var caller = new CancellationTokenSource();
        _ = world.Launch(c => c.Sandboxes.GetOrCreateAsync("alice", spec, caller.Token));
        world.Call(() =>
        {
            caller.Cancel();
            return Task.CompletedTask;
        });

        switch (cause)
        {
            case "power cut":
                world.CutPower(world.Worker);
                world.Start(world.Worker);
                break;
            case "drain":
                world.SetAvailability(NodeSpec.Types.Availability.Drain);
                world.SetAvailability(NodeSpec.Types.Availability.Active);
                break;
            default:
                world.RunFor(35);
                break;
        }

        Sandbox box = world.Open(spec);

        Assert.Equal((SandboxState.Running, 1, 2), (box.State, box.Generation, world.Started.Count));
    }

    [Fact]
    public void Lifetime_IsExtendedButNeverShortened_AndAppliesDuringUse()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box.ExpireAfter(Seconds(30)));

        world.Call(() => lab.ExtendAsync(Seconds(90)));
        world.Call(() => lab.ExtendAsync(Seconds(1)));
        world.Open(Box.ExpireAfter(Seconds(1)));
        Task<RunResult> command = world.Begin(_ => lab.ExecAsync(["sleep", "500"]));

        Assert.InRange(world.Until(() => world.Started[0].Exit is not null), 89, 93);
        RunAssert.Is(RunOutcome.Canceled, world.Await(command), "before");
        world.AssertCleansUp();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void LongerLifetime_ReachesTheTaskController(bool isNodeDown)
    {
        using var world = Create();
        Sandbox lab = world.Open(Box.ExpireAfter(TimeSpan.FromMinutes(10)));
        FakeContainer container = world.Started[0].Container;
        Assert.Equal(TimeSpan.FromMinutes(10), TaskSettings.GetLease(container.Definition));
        if (isNodeDown)
        {
            world.Crash(world.Worker);
        }

        world.Call(() => lab.ExtendAsync(TimeSpan.FromHours(5)));
        world.PowerOnAll();

        world.Settle(
            () => TaskSettings.GetLease(container.Definition) == TimeSpan.FromHours(5) ? null : "the lease is unchanged",
            seconds: 30
        );
        Assert.Null(Assert.Single(world.Started).Exit);
    }

    [Fact]
    public void TemporarySandbox_Disposed_IsRemoved()
    {
        using var world = Create();
        TemporarySandbox lab = world.Call(static c => c.Sandboxes.CreateAsync(Box));
        Assert.Equal(lab.Id, Assert.Single(world.List()).Id);

        world.Call(() => lab.DisposeAsync().AsTask());
        world.Call(() => lab.DisposeAsync().AsTask());

        Assert.Empty(world.List());
        RunAssert.Stopped(RunOutcome.Canceled, () => world.Call(() => lab.WaitUntilReadyAsync()));
        world.AssertCleansUp();
    }

    [Fact]
    public void TemporarySandbox_CanceledWhileStarting_IsRemoved()
    {
        using var world = Create();
        using var cancel = new CancellationTokenSource();
        Task creating = world.Launch(c => c.Sandboxes.CreateAsync(Box.ReadyOnPort(1), cancel.Token));

        cancel.Cancel();

        Assert.ThrowsAny<OperationCanceledException>(() => world.Await(creating));
        world.AssertCleansUp();
    }

    [Fact]
    public void Claim_AddsLabelsAndVariables_OnlyTheFirstTime()
    {
        using var world = Create();
        world.Call(static c => c.Sandboxes.SetPoolAsync("pool", Box.Label("kind", "lab").Env("A", "pool").Env("B", "pool"), size: 1));
        world.Until(() => world.Started.Count == 1);

        Claim("alice", new() { Labels = { ["user"] = "first" }, Environment = { ["B"] = "first", ["C"] = "first" } });
        Sandbox lab = Claim("alice", new() { Labels = { ["user"] = "second" }, Environment = { ["B"] = "second" } });
        world.Call(_ => lab.ExecAsync(["cat"], new() { Environment = { ["C"] = "command" } }));

        Assert.Equal(("lab", "first"), (lab.Labels["kind"], lab.Labels["user"]));
        Assert.Single(world.List(new() { Labels = { ["user"] = "first" } }));
        Assert.Equal(["pool", "first", "command"], world.Started.Single(static p => p.Command is ["cat"]).Environment.Values);
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => Claim("bob", new() { Labels = { [TaskSettings.LeaseLabel.Name] = "1h" } }));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => Claim("bob", new() { Environment = { ["A"] = new string('x', 20_000) } }));

        Sandbox Claim(string id, ClaimOptions options) => world.Call(c => c.Sandboxes.ClaimAsync("pool", id, options));
    }

    [Fact]
    public void ListingLogsAndDetachedCommands_DoNotKeepItAlive()
    {
        using var world = Create();
        using var detach = new CancellationTokenSource();
        Sandbox lab = world.Open(Idle);
        _ = world.Launch(_ => lab.ExecAsync(["sleep", "500"], new() { Id = "a" }, detach.Token));
        detach.Cancel();

        world.RunFor(14);
        Assert.Single(world.List());
        Assert.NotNull(world.Find());
        world.Call(_ => SandboxUseTests.ReadLogsAsync(lab));
        world.RunFor(8);

        Assert.Null(world.Find());
        world.AssertCleansUp();
    }

    [Theory]
    [InlineData("connection")]
    [InlineData("command")]
    [InlineData("download")]
    [InlineData("uploads")]
    [InlineData("keep-alive")]
    public void Use_KeepsItAlive_UntilOneIdleTimeoutLater(string use)
    {
        using var world = Create();
        Sandbox lab = world.Open(Idle.File("/a", "a"));
        TimeProvider time = world.Machines[0].Host.Time;

        world.Call(async () =>
        {
            switch (use)
            {
                case "command":
                    RunAssert.Slept(await lab.ExecAsync(["sleep", "45"]));
                    break;
                case "download":
                    await foreach (SandboxFile _ in lab.Files.ListAsync("/").Take(1))
                    {
                        await Task.Delay(Seconds(45), time);
                    }

                    break;
                case "uploads":
                    for (int i = 0; i < 3; i++)
                    {
                        await Task.Delay(Seconds(15), time);
                        await lab.Files.WriteAsync("/a", "b");
                    }

                    break;
                default:
                    using (use == "connection" ? await lab.ConnectAsync(EchoPort) : lab.KeepAlive())
                    {
                        await Task.Delay(Seconds(45), time);
                    }

                    break;
            }
        });

        Assert.InRange(world.Until(() => world.Started[0].Exit is not null), 16, 21);
    }

    [Fact]
    public void Pool_GivesEachInstanceToOneId_StartsColdWhenEmpty_AndRefills()
    {
        using var world = Create();
        Fill(world, Box, size: 2);
        string[] warm = [.. world.Started.Select(static process => process.Container.Definition.Id)];
        Assert.Empty(world.List());

        Task<Sandbox>[] claims =
        [
            .. Enumerable.Range(0, 10).Select(i => world.Begin(c => c.Sandboxes.ClaimAsync("pool", $"user-{i % 5}"))),
        ];
        string[] tasks = [.. claims.Select(claim => world.Await(claim).TaskId)];
        world.RunFor(5);

        Assert.Equal(tasks[..5], tasks[5..]);
        Assert.Equal(5, tasks.Distinct().Count());
        Assert.Empty(warm.Except(tasks));
        Assert.Equal(2, Assert.Single(world.Call(static c => c.Sandboxes.ListPoolsAsync())).Ready);
        Assert.Equal(7, world.Started.Count);
    }

    [Fact]
    public void PoolInstance_LifetimeStartsAtItsClaim()
    {
        using var world = Create();
        Fill(world, Box.ExpireAfter(Seconds(30)).ExpireWhenIdle(Seconds(40)), size: 1);
        world.RunFor(70);
        FakeProcess warm = Assert.Single(world.Started);

        Assert.Equal(warm.Container.Definition.Id, world.Call(static c => c.Sandboxes.ClaimAsync("pool", "alice")).TaskId);

        Assert.InRange(world.Until(() => warm.Exit is not null), 29, 33);
    }

    [Fact]
    public void Pool_UpdatedShrunkAndRemoved_LeavesClaimedInstancesAlone()
    {
        using var world = Create();
        Fill(world, Box.Env("VERSION", "1"), size: 3);
        Sandbox lab = world.Call(static c => c.Sandboxes.ClaimAsync("pool", "alice"));

        Fill(world, Box.Env("VERSION", "2"), size: 3);
        Assert.Equal("1222", GetRunningVersions());
        Fill(world, Box.Env("VERSION", "2"), size: 1);
        Assert.Equal("12", GetRunningVersions());
        Assert.True(world.Call(static c => c.Sandboxes.RemovePoolAsync("pool")));
        RunAssert.Slept(world.Call(_ => lab.ExecAsync(["sleep", "5"])));
        Assert.Equal("1", GetRunningVersions());
        RunAssert.Fails(SwarmErrorCode.NotFound, () => world.Call(static c => c.Sandboxes.ClaimAsync("pool", "bob")));

        string GetRunningVersions() =>
            string.Concat(world.Started.Where(static p => p.Exit is null).Select(static p => p.Environment["VERSION"]));
    }

    private static void Fill(SandboxWorld world, SandboxBuilder sandbox, int size)
    {
        world.Call(c => c.Sandboxes.SetPoolAsync("pool", sandbox, size));
        world.RunFor(5);
        Assert.Equal(size, Assert.Single(world.Call(static c => c.Sandboxes.ListPoolsAsync())).Ready);
    }
}

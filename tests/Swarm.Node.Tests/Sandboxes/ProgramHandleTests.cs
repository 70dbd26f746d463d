// SPDX-License-Identifier: Apache-2.0
using Swarm.Client;
using Swarm.Core;
using Swarm.Testing;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Runs and commands that are started first, and used through a handle later.</summary>
public sealed class ProgramHandleTests
{
    [Fact]
    public void Run_StartedAndLeft_IsStreamedAndAwaitedFromAnotherHost()
    {
        using var world = Create(managers: 2);
        SandboxMachine other = world.Machines[1];

        string id = world.Call(static c => c.Runs.StartAsync(BoxRun.Command("sleep", "5").File("/a", "kept").Collect("/a"))).Id;
        RunHandle run = world.Call(c => c.Runs.GetAsync(id), other);

        Assert.Equal("before after", world.Call(_ => ReadAsync(run), other));
        RunResult result = world.Call(_ => run.WaitAsync(), other);
        RunAssert.Slept(result);
        Assert.Equal("kept"u8.ToArray(), result.Files["/a"]);
        Assert.Single(world.Started);
    }

    [Fact]
    public void Run_Canceled_KeepsItsResultUntilItIsRemoved()
    {
        using var world = Create();
        world.Open(Box);
        RunHandle run = world.Call(static c => c.Runs.StartAsync(BoxRun.Command("sleep", "99"), "job"));
        world.Until(() => world.Started.Count == 2);

        world.Call(() => run.CancelAsync());
        RunAssert.Is(RunOutcome.Canceled, world.Call(_ => run.WaitAsync()), "before");
        RunAssert.Is(RunOutcome.Canceled, world.Run(BoxRun.Command("sleep", "99"), "job"), "before");
        world.Call(() => run.RemoveAsync());

        Assert.Equal(new int?[] { null, 137 }, world.Started.Select(static process => process.Exit?.Code));
        RunAssert.Fails(SwarmErrorCode.NotFound, () => world.Call(static c => c.Runs.GetAsync("job")));
        RunAssert.Fails(SwarmErrorCode.NotFound, () => world.Call(static c => c.Runs.GetAsync("alice")));
    }

    [Fact]
    public void Run_CanceledBeforeItIsPlaced_NeverStarts()
    {
        using var world = Create();
        RunHandle run = world.Call(static c => c.Runs.StartAsync(AnywhereRun.Constraint("node.hostname==none").KeepResult(Seconds(5))));

        world.Call(() => run.CancelAsync());

        RunAssert.Is(RunOutcome.Canceled, world.Call(_ => run.WaitAsync()), "");
        world.AssertCleansUp();
        Assert.Empty(world.Started);
    }

    [Fact]
    public void Run_AcceptsInput_OnlyIfItIsOpen()
    {
        using var world = Create();
        string echo = world.Install(EchoAsync);
        RunHandle open = world.Call(c => c.Runs.StartAsync(BoxRun.Command(echo).OpenInput()));
        RunHandle closed = world.Call(static c => c.Runs.StartAsync(BoxRun.Command("sleep", "99")));

        world.Call(() => open.WriteInputAsync("hello"));
        world.Call(() => open.CloseInputAsync());

        RunAssert.Is(RunOutcome.Exited, world.Call(_ => open.WaitAsync()), "hello");
        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Call(() => closed.WriteInputAsync("hello")));
    }

    [Fact]
    public void Command_ReattachedAfterANodeRestart_KeepsItsInputAndOutput()
    {
        using var world = Create();
        string echo = world.Install(EchoAsync);
        Sandbox lab = world.Open(Box);
        SandboxCommand first = world.Call(_ => lab.StartAsync([echo, "argument"]));
        world.Call(() => first.WriteInputAsync("one "));

        world.Crash(world.Worker);
        world.PowerOnAll();
        SandboxCommand second = Assert.Single(world.Call(_ => lab.ListCommandsAsync()));
        world.Call(() => second.ResizeAsync(80, 24));
        world.Call(() => second.WriteInputAsync("two"));
        world.Call(() => second.CloseInputAsync());

        Assert.Equal((first.Id, $"{echo} argument", true), (second.Id, second.CommandLine, second.WasRunning));
        Assert.Equal("one two", world.Call(_ => ReadAsync(second)));
        world.Call(() => first.WriteInputAsync("ignored"));
        RunAssert.Is(RunOutcome.Exited, world.Call(_ => first.WaitAsync()), "one two");
        Assert.False(world.Call(_ => lab.FindCommandAsync(first.Id))!.WasRunning);
        Assert.Null(world.Call(_ => lab.FindCommandAsync("missing")));
    }

    [Fact]
    public void Command_GetsSignals_AndRejectsInputOnceItIsClosed()
    {
        using var world = Create();
        string program = world.Install(static process =>
        {
            process.OnSignal("SIGINT", () => process.Write("interrupted"));
            return process.RunUntilKilledAsync();
        });
        Sandbox lab = world.Open(Box);
        SandboxCommand command = world.Call(_ => lab.StartAsync([program]));

        world.Call(() => command.CloseInputAsync());
        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Call(() => command.WriteInputAsync("late")));
        world.Call(() => command.SignalAsync("SIGINT"));
        world.Call(() => command.SignalAsync("TERM"));

        RunResult result = world.Call(_ => command.WaitAsync());
        RunAssert.Is(RunOutcome.Exited, result, "interrupted");
        Assert.Equal(143, result.ExitCode);
        Assert.Throws<ArgumentException>(() => world.Call(() => command.SignalAsync("SIGNOTHING")));
    }

    [Fact]
    public void Run_Expired_ThrowsInsteadOfReportingAnotherOutcome()
    {
        using var world = Create();
        RunHandle run = world.Call(static c => c.Runs.StartAsync(BoxRun.Command("sleep", "1").KeepResult(Seconds(5)), "job"));
        RunHandle streamed = world.Call(static c => c.Runs.GetAsync("job"));
        world.Call(_ => ReadAsync(streamed));
        RunAssert.Slept(world.Call(_ => run.WaitAsync()));
        world.RunFor(1);
        RunHandle late = world.Call(static c => c.Runs.GetAsync("job"));

        world.AssertCleansUp(seconds: 90);

        RunAssert.Stopped(RunOutcome.Canceled, () => world.Call(_ => ReadAsync(run)));
        Assert.All([run, streamed, late], handle => RunAssert.Fails(SwarmErrorCode.NotFound, () => world.Call(_ => handle.WaitAsync())));
    }

    [Fact]
    public void ReadOutput_OfARunThatFailedToStart_Throws()
    {
        using var world = Create();
        RunHandle run = world.Call(static c => c.Runs.StartAsync(RunBuilder.Image("missing")));

        RunAssert.Stopped(RunOutcome.FailedToStart, () => world.Call(_ => ReadAsync(run)));
        RunAssert.Is(RunOutcome.FailedToStart, world.Call(_ => run.WaitAsync()), "");
    }

    [Fact]
    public void Command_OfARemovedSandbox_Throws()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);
        SandboxCommand command = world.Call(_ => lab.StartAsync(["sleep", "1"]));
        RunAssert.Slept(world.Call(_ => command.WaitAsync()));

        world.Call(() => lab.RemoveAsync());
        world.AssertCleansUp();

        RunAssert.Stopped(RunOutcome.Canceled, () => world.Call(_ => ReadAsync(command)));
        RunAssert.Stopped(RunOutcome.Canceled, () => world.Call(_ => command.WaitAsync()));
    }

    [Fact]
    public void ReadOutput_AtTheLimit_ThrowsWhileTheCommandRuns()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);
        SandboxCommand command = world.Call(_ => lab.StartAsync(["sleep", "99"], new() { MaxOutputBytes = 4 }));

        RunAssert.Fails(SwarmErrorCode.ResourceExhausted, () => world.Call(_ => ReadAsync(command)));

        Assert.Null(world.Started[^1].Exit);
        RunOutput output = world.Call(_ => command.WaitAsync()).StandardOutput;
        Assert.Equal(("befo", true), (output.Text, output.IsTruncated));
    }

    [Fact]
    public void ReadOutput_NodeLostSomeOfIt_ThrowsAtTheEnd()
    {
        using var world = Create();
        world.Worker.Spool.Quota = 1 << 16;
        ContainerRunBuilder chatty = world.Script(static process => process.Write(new byte[1 << 18]));
        RunHandle run = world.Call(c => c.Runs.StartAsync(chatty));

        RunAssert.Fails(SwarmErrorCode.FailedPrecondition, () => world.Call(_ => ReadAsync(run)));

        Assert.True(world.Call(_ => run.WaitAsync()).IsSuccess);
    }

    [Fact]
    public void Command_NodeSendsMoreThanTheLimit_Throws()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);
        SandboxCommand started = world.Call(_ => lab.StartAsync(["sleep", "1"]));
        var command = new SandboxCommand(lab.Session, new() { Id = started.Id, MaxOutputBytes = 4 }, maxResultBytes: 4);

        RunAssert.Fails(SwarmErrorCode.Internal, () => world.Call(_ => command.WaitAsync()));
    }

    [Fact]
    public void Command_Found_HoldsOnlyTheDefaultAmountOfOutput_WhateverItsNodeSays()
    {
        using var world = Create();
        string program = world.Install(static process =>
        {
            process.Write(new byte[(16 << 20) + 1]);
            return Task.FromResult(0);
        });
        Sandbox lab = world.Open(Anywhere.Constraint("node.hostname==host-1"));
        var options = new StartCommandOptions { Id = "large", MaxOutputBytes = 1 << 30 };
        world.Call(_ => lab.StartAsync([program], options));

        SandboxCommand found = world.Call(_ => lab.FindCommandAsync("large"))!;
        RunOutput capped = world.Call(_ => found.WaitAsync()).StandardOutput;
        SandboxCommand own = world.Call(_ => lab.StartAsync([program], options));
        RunOutput whole = world.Call(_ => own.WaitAsync()).StandardOutput;

        Assert.Equal((16 << 20, true), (capped.Bytes.Length, capped.IsTruncated));
        Assert.Equal(((16 << 20) + 1, false), (whole.Bytes.Length, whole.IsTruncated));
    }

    [Fact]
    public void Run_WhoseFilesTrickle_ReturnsItsResultWithoutThem()
    {
        using var world = Create();
        ContainerRunBuilder many = world.Script(static process =>
        {
            for (int i = 0; i < 100; i++)
            {
                process.Files[$"/out/{i}"] = [];
            }
        });
        RunHandle run = world.Call(c => c.Runs.StartAsync(many.Collect("/out")));
        world.Call(_ => ReadAsync(run));
        world.Worker.Engine.Latency = Seconds(50);

        RunResult result = world.Call(_ => run.WaitAsync());

        Assert.True(result.IsSuccess);
        Assert.Equal("/out", Assert.Single(result.SkippedFiles).Key);
    }

    [Fact]
    public void Terminal_IsReattachedWithAnotherSize_AndInterruptedByCtrlC()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);
        Start(columns: 80);

        SandboxCommand command = Start(columns: 100);
        world.Call(() => command.WriteInputAsync("\x03"));

        Assert.True(command.WasRunning);
        Assert.Equal(130, world.Call(_ => command.WaitAsync()).ExitCode);
        Assert.False(Start(columns: 80).WasRunning);
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Call(_ => lab.StartAsync(["sleep", "99"], new() { Id = "shell" })));

        SandboxCommand Start(int columns) =>
            world.Call(_ => lab.StartAsync(["sleep", "99"], new() { Id = "shell", Terminal = (columns, 24) }));
    }

    [Fact]
    public void NullArguments_AreReportedByName()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box);

        Assert.Throws<ArgumentNullException>("id", () => world.Call(static c => c.Runs.GetAsync(null!)));
        Assert.Throws<ArgumentNullException>("content", () => world.Call(() => lab.Files.WriteAsync("a", (string)null!)));
        Assert.Throws<ArgumentNullException>("content", () => world.Call(() => lab.Files.WriteAsync("a", (byte[])null!)));
        Assert.Throws<ArgumentException>("command", () => world.Call(_ => lab.ExecAsync(["echo", null!])));
    }

    private static async Task<int> EchoAsync(FakeProcess process)
    {
        while (await process.ReadInputAsync() is { IsEmpty: false } data)
        {
            process.Write(data.Span);
        }

        return 0;
    }

    private static async Task<string> ReadAsync(ProgramHandle handle) =>
        string.Concat(await handle.ReadOutputAsync().Select(static chunk => chunk.Text).ToListAsync());
}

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

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;
using static Swarm.Hosting.Tests.Sandboxes.SandboxWorld;

namespace Swarm.Hosting.Tests.Sandboxes;

/// <summary>Commands, files and connections in a sandbox.</summary>
public sealed class SandboxUseTests
{
    [Fact]
    public void Files_AreSharedWithCommands_AndLinksAreNotDownloaded()
    {
        using var world = Create();
        using var downloaded = new MemoryStream();
        byte[] data = RandomBytes(1_000_001);
        Sandbox lab = world.Open(Box.File("/work/first", "initial"));
        world.Started[0].Container.FileSystem.AddLink("/link");

        world.Call(() => lab.Files.WriteAsync("/work/data", new MemoryStream(data) { Position = 1 }));
        world.Call(() => lab.Files.ReadAsync("/work/data", downloaded));
        world.Call(() => lab.Files.WriteAsync("/work/first", "edited"));
        world.Open(Box.File("/work/first", "initial"));

        Assert.Equal(data[1..], downloaded.ToArray());
        RunAssert.Is(RunOutcome.Exited, world.Call(_ => lab.ExecAsync(["cat", "/work/first"])), "edited");
        RunAssert.Fails(SwarmErrorCode.NotFound, () => world.Call(() => lab.Files.ReadAsync("/missing", downloaded)));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Call(() => lab.Files.ReadAsync("/work", downloaded)));
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Call(() => lab.Files.ReadAsync("/link", downloaded)));
    }

    [Fact]
    public void Files_CanBeListedMovedAndDeleted()
    {
        using var world = Create();
        SandboxFiles files = world.Open(Box.File("/work/a", "12345").File("/work/sub/b", "b")).Files;

        Assert.Equal(["/work/a", "/work/sub"], List("/work", recursive: false));
        Assert.Equal(["/work/a", "/work/sub", "/work/sub/b"], List("/work", recursive: true));
        Assert.True(world.Call(_ => files.GetInfoAsync("/work/a")) is { Path: "/work/a", Kind: TaskFileKind.File, Length: 5 });
        Assert.Equal(TaskFileKind.Directory, world.Call(_ => files.GetInfoAsync("/work/sub"))!.Kind);
        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => List("/work/a", recursive: false));
        RunAssert.Fails(SwarmErrorCode.NotFound, () => List("/missing", recursive: false));

        world.Call(() => files.MoveAsync("/work", "/new/place"));
        Assert.Null(world.Call(_ => files.GetInfoAsync("/work")));
        Assert.Equal("b", world.Call(_ => files.ReadTextAsync("/new/place/sub/b")));
        RunAssert.Fails(SwarmErrorCode.NotFound, () => world.Call(() => files.MoveAsync("/work", "/other")));

        RunAssert.Fails(SwarmErrorCode.InvalidArgument, () => world.Call(() => files.DeleteAsync("/new/place")));
        world.Call(() => files.DeleteAsync("/new/place", recursive: true));
        world.Call(() => files.DeleteAsync("/new/place"));
        Assert.Empty(List("/new", recursive: true));

        List<string> List(string path, bool recursive) =>
            world.Call(_ => files.ListAsync(path, recursive).Select(static file => file.Path).ToListAsync().AsTask());
    }

    [Fact]
    public void LogsAndUsage_ShowTheMainProgram()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box.File("/a", new byte[1000]));

        Assert.Equal("ready\n", world.Call(_ => ReadLogsAsync(lab)));
        Assert.Equal(1000, (int)world.Call(_ => lab.GetUsageAsync()).MemoryBytes);
    }

    [Fact]
    public void ReadyOnPort_WaitsForTheListener_AndOtherPortsAreRefused()
    {
        using var world = Create();
        byte[] data = RandomBytes(2_000_001);
        using var response = new MemoryStream();
        string server = world.Install(static async process =>
        {
            await Task.Delay(Seconds(7), process.Time);
            process.Listen(8000, static connection => connection.CopyToAsync(connection));
            return await process.RunUntilKilledAsync();
        });

        Sandbox lab = world.Open(Box.Command(server).ReadyOnPort(8000));
        world.Call(async () =>
        {
            await using TaskConnection connection = await lab.ConnectAsync(8000);
            Task reading = connection.CopyToAsync(response);
            await connection.WriteAsync(data);
            await connection.CompleteWritesAsync();
            await reading;
        });

        Assert.Equal(data, response.ToArray());
        Assert.Equal(SwarmErrorCode.FailedPrecondition, Assert.Throws<SwarmException>(() => world.Call(_ => lab.ConnectAsync(8001))).Code);
    }

    [Fact]
    public void Command_GetsItsOptions_AndItsIdCannotBeReusedForOtherWork()
    {
        using var world = Create();
        Sandbox lab = world.Open(Box.Env("A", "sandbox").Env("B", "sandbox"));
        var options = new CommandOptions
        {
            Id = "a",
            Input = "12345"u8.ToArray(),
            MaxOutputBytes = 3,
            Environment = { ["B"] = "{{x}}=y" },
        };

        RunResult result = world.Call(_ => lab.ExecAsync(["cat"], options));

        RunAssert.Is(RunOutcome.Exited, result, "123");
        Assert.True(result.StandardOutput.IsTruncated);
        Assert.Equal(["sandbox", "{{x}}=y"], world.Started[1].Environment.Values);
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Call(_ => lab.ExecAsync(["sleep", "1"], options)));
        options.Input = default;
        RunAssert.Fails(SwarmErrorCode.AlreadyExists, () => world.Call(_ => lab.ExecAsync(["cat"], options)));
        options.Id = "";
        Assert.Throws<ArgumentException>(() => world.Call(_ => lab.ExecAsync(["cat"], options)));
    }

    [Fact]
    public void Command_TimedOutOrCanceled_IsKilled_AndTheSandboxKeepsRunning()
    {
        using var world = Create();
        using var cancel = new CancellationTokenSource();
        Sandbox lab = world.Open(Box);

        RunAssert.Is(RunOutcome.TimedOut, world.Call(_ => lab.ExecAsync(["sleep", "99"], new() { Timeout = Seconds(2) })), "before");
        Assert.NotNull(world.Started[1].Exit);

        Task<RunResult> named = world.Launch(_ => lab.ExecAsync(["sleep", "99"], new() { Id = "a" }));
        world.Call(async () => await (await lab.FindCommandAsync("a"))!.CancelAsync());
        RunAssert.Is(RunOutcome.Canceled, world.Await(named), "before");

        Task anonymous = world.Launch(_ => lab.ExecAsync(["sleep", "99"], cancellationToken: cancel.Token));
        cancel.Cancel();
        Assert.ThrowsAny<OperationCanceledException>(() => world.Await(anonymous));

        RunAssert.Slept(world.Call(_ => lab.ExecAsync(["sleep", "1"])));
        Assert.Equal(new int?[] { null, 137, 137, 137, 3 }, world.Started.Select(static process => process.Exit?.Code));
    }

    [Fact]
    public void Command_CanBeReattachedMinutesLater_FromAnotherHost()
    {
        using var world = Create(managers: 2);
        using var detach = new CancellationTokenSource();
        Sandbox first = world.Open(Box);
        _ = world.Launch(_ => first.ExecAsync(["sleep", "200"], new() { Id = "build" }, detach.Token));
        detach.Cancel();

        // The command is still running the first time, and long finished the second time.
        for (int i = 0; i < 2; i++)
        {
            world.RunFor(180);
            Sandbox second = world.Open(Box, host: world.Machines[1]);
            RunAssert.Slept(world.Call(_ => second.ExecAsync(["sleep", "200"], new() { Id = "build" }), world.Machines[1]));
        }

        Assert.Equal(2, world.Started.Count);
    }

    [Fact]
    public void Election_BreaksNeitherCommandsNorConnections()
    {
        using var world = Create(managers: 3);
        SandboxMachine leader = world.FindLeader()!;
        SandboxMachine caller = world.Machines.First(machine => machine != leader);
        Sandbox lab = world.Open(Anywhere.Constraint($"node.hostname=={caller.Name}"), host: caller);
        TaskConnection connection = world.Call(_ => lab.ConnectAsync(EchoPort), caller);
        Task<RunResult> command = world.Launch(_ => lab.ExecAsync(["sleep", "30"]), caller);

        world.CutPower(leader);

        RunAssert.Slept(world.Await(command));
        Assert.Equal(1, world.Call(_ => PingAsync(connection), caller));
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, false)]
    [InlineData(false, true)]
    public void NodeRestarts_TheSandboxAndItsCommandSurvive(bool gracefully, bool losesOutput)
    {
        using var world = Create();
        world.Worker.Engine.LosesCommandOutput = losesOutput;
        Sandbox lab = world.Open(Box);
        world.Call(() => lab.Files.WriteAsync("/notes", "kept"));
        TaskConnection connection = world.Call(_ => lab.ConnectAsync(EchoPort));
        Task<RunResult> command = world.Launch(_ => lab.ExecAsync(["sleep", "90"]));

        world.Stop(world.Worker, gracefully);
        Task<RunResult> duringOutage = world.Begin(_ => lab.ExecAsync(["cat", "/notes"]));
        world.RunFor(60);
        Assert.Equal(SandboxState.Unreachable, world.Find()!.State);
        world.PowerOnAll();

        RunResult result = world.Await(command);
        RunAssert.Is(RunOutcome.Exited, result, losesOutput ? "before" : "before after");
        Assert.Equal((3, losesOutput), (result.ExitCode, result.StandardOutput.IsTruncated));
        RunAssert.Is(RunOutcome.Exited, world.Await(duringOutage), "kept");
        Assert.ThrowsAny<IOException>(() => world.Call(_ => PingAsync(connection)));
        Assert.Equal(3, world.Started.Count);
    }

    [Fact]
    public void WholeApplicationRestarts_ItFindsItsSandboxAndCommand()
    {
        using var world = Create();
        ContainerSandboxBuilder local = Anywhere.Constraint("node.role==manager");
        Sandbox before = world.Open(local);
        _ = world.Launch(_ => before.ExecAsync(["sleep", "60"], new() { Id = "a" }));

        world.Stop(world.Machines[0], gracefully: true);
        world.RunFor(30);
        world.PowerOnAll();
        world.Await(world.Machines[0].Started);

        Sandbox after = world.Open(local);
        RunAssert.Slept(world.Call(_ => after.ExecAsync(["sleep", "60"], new() { Id = "a" })));
        Assert.Equal(2, world.Started.Count);
    }

    internal static async Task<string> ReadLogsAsync(Sandbox sandbox)
    {
        string text = "";
        await foreach (SandboxLogLine line in sandbox.ReadLogsAsync())
        {
            text += line.Text;
        }

        return text;
    }

    private static async Task<int> PingAsync(TaskConnection connection)
    {
        byte[] buffer = [1];
        await connection.WriteAsync(buffer);
        return await connection.ReadAsync(buffer);
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Docker.Exec;
using Swarm.Runtime.Internal;
using Swarm.Tests.Engines;
using ExecStart = Swarm.Api.Ext.ExecStart;

namespace Swarm.Docker.Tests;

/// <summary>The Docker-specific behavior of runs, files, commands and connections.</summary>
public sealed class StreamsOnEngineTests(TaskOnEngineTests.SharedEngine shared) : IClassFixture<TaskOnEngineTests.SharedEngine>
{
    private const int MaxOutput = 100_000;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Attach_UnreadInputAndLongLine_IsExactLiveAndReplayed()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask run = Run(@"head -c 40000 /dev/zero; printf '\n\377'");
        string expected = new string('\0', 40000) + "\n\u00ff";

        Assert.Equal(expected, await TextAsync(await StartRunAsync(on.Controller(run), new byte[8 << 20])));

        await on.RestartExecutorAsync();
        var adopted = (ITaskAttachSource)on.Controller(run);
        Task<string> replayed = TextAsync(await adopted.AttachAsync(default, MaxOutput, Cancel));
        if (Version.Parse((await on.Others.System.GetVersionAsync(Cancel)).APIVersion) >= new Version(1, 42))
        {
            Assert.Equal(expected, await replayed);
        }
        else
        {
            // This engine's log loses the line break, so the replay must fail instead of returning different bytes.
            Assert.Contains(
                "Docker 23",
                (await Assert.ThrowsAsync<TaskControllerException>(() => replayed)).Message,
                StringComparison.Ordinal
            );

            // Unlike a complete replay, a failed one does not wait for the exit.
            await ((ITaskController)adopted).WaitAsync(Cancel);
        }

        Assert.NotNull(adopted.RunTime);
    }

    [Theory]
    [InlineData("echo")]
    [InlineData("true")] // The output has no final line break.
    public async Task Attach_RotatedLog_IsNotReplayedAndHasANotice(string lastCommand)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask run = Run($"head -c 40000000 /dev/zero; {lastCommand}");
        Assert.Equal(MaxOutput + 1, (await TextAsync(await StartRunAsync(on.Controller(run), []))).Length);

        ITaskController adopted = on.Controller(run);
        IAsyncEnumerable<ExecChunk> replay = await ((ITaskAttachSource)adopted).AttachAsync(default, MaxOutput, Cancel);

        await Assert.ThrowsAsync<TaskControllerException>(async () => await replay.FirstAsync(Cancel));
        TaskLogLine last = await ((ITaskLogSource)adopted).ReadLogsAsync(new(), Cancel).LastAsync(Cancel);
        Assert.EndsWith("the log is full]", Encoding.UTF8.GetString(last.Data.Span), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Wait_LimitedTaskFloods_TheEngineLogsOnlyItsShare(bool hasTerminal)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask task = Limit(Sandbox("sleep 3; timeout 8 yes 0123456789abcdef; echo; echo end", c => c.Tty = hasTerminal));
        task.ServiceId = "service1";
        ITaskController controller = await on.RunAsync(task);

        await controller.WaitAsync(Cancel).WaitAsync(TestLimits.LongRun, Cancel);

        // The engine's buffers hold about 80,000 of these lines, and the budget pays for as many.
        List<TaskLogLine> lines = await ((ITaskLogSource)controller).ReadLogsAsync(new(), Cancel).ToListAsync(Cancel);
        Assert.InRange(lines.Count, 1000, 200_000);
        Assert.Equal("end", Encoding.UTF8.GetString(lines[^1].Data.Span).TrimEnd());
    }

    [Fact]
    public async Task Attach_LimitedRunExitsWhileItIsPaced_LosesNoOutput()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);

        // The line breaks use up the budget for longer than the engine waits, and the zeros fill every buffer on the way. The exit code
        // counts the blocks of zeros that the program has written.
        const int maxOutput = 10_000_000;
        const string writeZeros = "(i=0; while head -c 32768 /dev/zero; do i=$((i+1)); echo $i >/next; mv /next /count; done)";
        ClusterTask run = Limit(Run($"yes '' | head -c 300000; {writeZeros} & sleep 6; exit $(cat /count)"));
        run.ServiceAnnotations.Labels[TaskSettings.MaxOutputLabel] = $"{maxOutput}";
        ITaskController controller = on.Controller(run);
        await controller.PrepareAsync(Cancel);
        IAsyncEnumerable<ExecChunk> output = await ((ITaskAttachSource)controller).AttachAsync(default, maxOutput, Cancel);
        await controller.StartAsync(Cancel);
        Task<string> text = TextAsync(output);

        TaskExitException exit = await Assert.ThrowsAsync<TaskExitException>(() => controller.WaitAsync(Cancel));

        Assert.InRange(exit.ExitCode, 1, 200);
        Assert.InRange((await text).Length - 300_000, exit.ExitCode * 32768, (exit.ExitCode + 1) * 32768);
    }

    [Fact]
    public async Task Follow_ReaderFallsSeveralFilesBehind_IsToldOfEveryGap()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask task = Sandbox("echo 0; until [ -e /tmp/go ]; do sleep 0.1; done; seq 300000; sleep 999");
        task.Spec.LogDriver = new Api.Driver { Name = "json-file", Options = { ["max-size"] = "2m", ["max-file"] = "2" } };
        ITaskController controller = await on.RunAsync(task);
        var source = (ITaskLogSource)controller;
        await using IAsyncEnumerator<string> follower = Read(new() { Follow = true }).GetAsyncEnumerator(Cancel);
        Assert.True(await follower.MoveNextAsync());

        await WriteAsync(controller, NewFile("/tmp/go", 0));
        await Eventually.TrueAsync("the last line is logged", () => Read(new() { Tail = -2 }).ContainsAsync("300000").AsTask());

        int gaps = 0;
        for (string previous = follower.Current; previous != "300000"; previous = follower.Current)
        {
            Assert.True(await follower.MoveNextAsync().AsTask().WaitAsync(TestLimits.Hang, Cancel));
            if (int.TryParse(follower.Current, out int number) && int.TryParse(previous, out int before))
            {
                Assert.Equal(before + 1, number);
            }

            gaps += follower.Current.StartsWith('[') ? 1 : 0;
        }

        Assert.InRange(gaps, 1, 3);

        IAsyncEnumerable<string> Read(Api.LogSubscriptionOptions options) =>
            source.ReadLogsAsync(options, Cancel).Select(static line => Encoding.UTF8.GetString(line.Data.Span));
    }

    [Fact]
    public async Task Start_MissingExecutable_FailsAndLeavesNoVolume()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask run = Run("");
        run.Spec.Container.Command[0] = "missing";
        run.Spec.Container.Mounts.Add(new Api.Mount { Type = Api.Mount.Types.Type.Volume, Target = "/etc" });
        ITaskController task = on.Controller(run);

        await Assert.ThrowsAsync<TaskControllerException>(() => StartRunAsync(task, []));
        string? volume = (await on.InspectAsync(Assert.Single(await on.ContainersAsync()))).Mounts[0].Name;
        await task.RemoveAsync(Cancel);

        Assert.DoesNotContain((await on.Others.Volumes.ListAsync(new(), cancellationToken: Cancel)).Volumes ?? [], v => v.Name == volume);
    }

    [Fact]
    public async Task Files_NamedUser_OwnsOnlyWhatIsCreated()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(Sandbox("idle", static c => c.User = "nobody"));
        string name = new('n', 150);

        await WriteAsync(task, new TaskFile("/tmp") { Kind = TaskFileKind.Directory }, NewFile($"tmp/new/{name}", 3));

        Assert.Equal("0 1777\n65534 755\n65534 644\n", await ExecAsync(task, $"cd /tmp/new; ln {name} twin; stat -c '%u %a' .. . twin"));
        long[] lengths = await ((ITaskFileSource)task).ReadFilesAsync("/tmp/new", Cancel).Select(static f => f.Length).ToArrayAsync(Cancel);
        Assert.Equal([0L, 3L, 3L], lengths);
        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, WriteAsync(task, NewFile("/etc", 1)));
        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, WriteAsync(task, NewFile("/dev/shm/hidden", 1)));
        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, WriteAsync(task, new TaskFile("/tmp/short") { Length = 1 }));
    }

    [Fact]
    public async Task Files_FullDisk_IsResourceExhausted()
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync(new PrivateEngineOptions { DataSize = "64m" });
        ITaskController task = await on.RunAsync(Sandbox("idle"));

        await AssertFailsAsync(SwarmErrorCode.ResourceExhausted, WriteAsync(task, NewFile("/large", 80 << 20)));
    }

    // moby/moby#46782
    [Fact]
    public async Task Terminate_StalledDownload_AbortsIt()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(Sandbox("idle"));
        await ExecAsync(task, "truncate -s 1G /large");
        await using IAsyncEnumerator<TaskFile> files = ((ITaskFileSource)task).ReadFilesAsync("/large", Cancel).GetAsyncEnumerator(Cancel);
        Assert.True(await files.MoveNextAsync());

        await task.TerminateAsync(Cancel);

        await AssertFailsAsync(SwarmErrorCode.Aborted, files.Current.Content.CopyToAsync(Stream.Null, Cancel));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connect_WithoutRoot_RelaysAndLeavesNoProcess(bool readOnly)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        await using DockerExecutor executor = NewExecutor(isRoot: false);
        ClusterTask sandbox = Sandbox("nc -ll -p 8001 -e sleep 999 & nc -ll -p 8000 -e wc -c", c => c.ReadOnly = readOnly);
        await on.RunAsync(sandbox);
        ITaskController task = executor.CreateController(sandbox, NoTaskDependencies.Instance);
        var ports = (ITaskConnectionSource)task;
        await ExecAsync(task, "until [ $(netstat -ltn | grep -c :800) = 2 ]; do sleep 0.05; done");

        await AssertFailsAsync(SwarmErrorCode.FailedPrecondition, ports.ConnectAsync(1, Cancel));
        await (await ports.ConnectAsync(8001, Cancel)).DisposeAsync();
        await using TaskConnection connection = await ports.ConnectAsync(8000, Cancel);
        await connection.WriteAsync(new byte[1_000_000], Cancel);
        await connection.CompleteWritesAsync(Cancel);

        using var reader = new StreamReader(connection);
        Assert.Equal("1000000\n", await reader.ReadToEndAsync(Cancel));
        await ExecAsync(task, "while ps | grep -q 'swar[m]'; do sleep 0.1; done");
    }

    [Theory]
    [InlineData(false, "rm /bin/sh; echo ready; sleep 999 & wait")]
    [InlineData(false, "exec env -i /bin/sh -c 'echo ready; sleep 999 & wait'")]
    [InlineData(true, "exec env -i /bin/sh -c 'echo ready; sleep 999 & wait'")]
    public async Task Kill_WithoutShellOrMarker_KillsTheCommand(bool isRoot, string script)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        await using DockerExecutor executor = NewExecutor(isRoot);
        ClusterTask sandbox = Sandbox("sleep 999");
        await on.RunAsync(sandbox);
        ITaskController task = executor.CreateController(sandbox, NoTaskDependencies.Instance);
        await Assert.ThrowsAsync<TaskControllerException>(() => StartCommandAsync(task, "missing"));
        await using ITaskCommand command = await StartCommandAsync(task, "sh", "-c", script);
        await command.ReadOutputAsync(Cancel).FirstAsync(Cancel);

        await command.KillAsync(Cancel);

        Assert.Equal(137, await command.WaitAsync(Cancel));
    }

    [Theory]
    [InlineData(10, null)]
    [InlineData(8 << 20, ExecConnection.InputLost)]
    public async Task Restart_UnreadInput_IsDeliveredOrReportedAsLost(int length, string? error)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        string Script(string gate) => $"until [ -e {gate} ]; do sleep 0.05; done; [ $(wc -c) = {length} ]";
        ClusterTask run = Run(Script("/main"));
        InputProgress saved = InputProgress.Unsent;
        ITaskController first = Open();
        await StartRunAsync(first, new byte[length]);
        var start = new ExecStart { Command = { "sh", "-c", Script("/command") } };
        ITaskCommand command = await ((ITaskCommandSource)first).StartCommandAsync(start, new byte[length], MaxOutput, Cancel);

        await command.DisposeAsync();
        await first.DisposeAsync();
        await using ITaskController second = Open();

        await using ITaskCommand found = (await ((ITaskCommandSource)second).FindCommandAsync(command.Id, Cancel))!;
        await WriteAsync(second, NewFile("/command", 0));
        Assert.Equal(error, (await Record.ExceptionAsync(async () => Assert.Equal(0, await found.WaitAsync(Cancel))))?.Message);
        await WriteAsync(second, NewFile("/main", 0));
        Assert.Equal(error, (await Record.ExceptionAsync(() => second.WaitAsync(Cancel)))?.Message);

        ITaskController Open()
        {
            ITaskController controller = on.Controller(run);
            ((ITrackedInput)controller).TrackInput(saved, SaveAsync);
            return controller;
        }

        Task<bool> SaveAsync(InputProgress progress)
        {
            saved = progress;
            return Task.FromResult(true);
        }
    }

    [Fact]
    public async Task Restart_AfterAttaching_DeliversTheExactInput()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask run = Run("cat");
        byte[] input = "exact\n"u8.ToArray();
        ITaskController first = on.Controller(run);
        ((ITrackedInput)first).TrackInput(InputProgress.Unsent, static _ => Task.FromResult(false));
        await Assert.ThrowsAsync<OperationCanceledException>(() => StartRunAsync(first, input));
        await first.DisposeAsync();

        await using ITaskController second = on.Controller(run);
        IAsyncEnumerable<ExecChunk> output = await ((ITaskAttachSource)second).AttachAsync(input, MaxOutput, Cancel);
        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => second.StartAsync(Cancel));

        Assert.Equal(TaskControllerErrorKind.AlreadyStarted, error.Kind);
        Assert.Equal("exact\n", await TextAsync(output));
    }

    [Fact]
    public async Task Wait_OverTheDiskLimit_EvictsOnlyTheWriter()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        var options = new DockerExecutorOptions { Endpoint = shared.Engine.Endpoint, SandboxDiskLimitBytes = 8 << 20 };
        await using var executor = new DockerExecutor(options);
        ClusterTask large = Sandbox("head -c 10000000 /dev/zero >/large; sleep 999");
        ClusterTask small = Sandbox("sleep 999");
        small.Id = "task2";
        await on.RunAsync(large);
        await on.RunAsync(small);
        await using ITaskController innocent = executor.CreateController(small, NoTaskDependencies.Instance);
        await using ITaskController writer = executor.CreateController(large, NoTaskDependencies.Instance);
        Task running = innocent.WaitAsync(Cancel);

        TaskExitException exit = await Assert.ThrowsAsync<TaskExitException>(() => writer.WaitAsync(Cancel));
        await writer.RemoveAsync(Cancel);

        Assert.True(exit.IsEvicted);
        Assert.Contains("8 MiB", exit.Message, StringComparison.Ordinal);
        Assert.False(running.IsCompleted);
    }

    [Fact]
    public async Task Start_OverTheDiskLimitBeforeTheFirstHealthCheck_IsEvicted()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        var options = new DockerExecutorOptions { Endpoint = shared.Engine.Endpoint, SandboxDiskLimitBytes = 8 << 20 };
        await using var executor = new DockerExecutor(options);
        ClusterTask task = Sandbox("head -c 10000000 /dev/zero >/large; sleep 999");
        new ContainerBuilder(task.Spec.Container).HealthCheck("true", interval: TimeSpan.FromHours(1));
        await using ITaskController writer = executor.CreateController(task, NoTaskDependencies.Instance);
        await writer.PrepareAsync(Cancel);

        var exit = await Assert.ThrowsAsync<TaskExitException>(() => writer.StartAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel));
        await writer.RemoveAsync(Cancel);

        Assert.True(exit.IsEvicted);
    }

    private DockerExecutor NewExecutor(bool isRoot) =>
        new(
            new DockerExecutorOptions
            {
                Endpoint = shared.Engine.Endpoint,
                ToolsImage = PrivateEngine.Image,
                UseHostKernel = isRoot,
            }
        );

    private static ClusterTask Sandbox(string script, Action<Api.ContainerSpec>? change = null)
    {
        ClusterTask task = EngineUnderTest.TaskOf("task1", change);
        task.ServiceId = "";
        task.Spec.Container.Command.AddRange(["sh", "-c", script]);
        new ContainerBuilder(task.Spec.Container).DropCapability("ALL").NoHealthCheck().Pull(PullPolicy.Never);
        return task;
    }

    private static ClusterTask Limit(ClusterTask task)
    {
        task.Spec.Resources = new Api.ResourceRequirements { Limits = new Api.Resources { NanoCpus = 50_000_000 } };
        return task;
    }

    private static ClusterTask Run(string script)
    {
        ClusterTask task = Sandbox(script);
        task.ServiceAnnotations.Labels[TaskSettings.MaxOutputLabel] = $"{MaxOutput}";
        return task;
    }

    private static async Task<IAsyncEnumerable<ExecChunk>> StartRunAsync(ITaskController task, byte[] input)
    {
        await task.PrepareAsync(Cancel);
        IAsyncEnumerable<ExecChunk> output = await ((ITaskAttachSource)task).AttachAsync(input, MaxOutput, Cancel);
        await task.StartAsync(Cancel);
        return output;
    }

    private static Task<ITaskCommand> StartCommandAsync(ITaskController task, params string[] command) =>
        ((ITaskCommandSource)task).StartCommandAsync(new ExecStart { Command = { command } }, default, MaxOutput, Cancel);

    private static async Task<string> ExecAsync(ITaskController task, string script)
    {
        await using ITaskCommand command = await StartCommandAsync(task, "sh", "-c", script);
        return await TextAsync(command.ReadOutputAsync(Cancel));
    }

    private static async Task<string> TextAsync(IAsyncEnumerable<ExecChunk> output)
    {
        List<ExecChunk> chunks = await output.ToListAsync(Cancel).AsTask().WaitAsync(TestLimits.Hang, Cancel);
        return string.Concat(chunks.Select(static chunk => Encoding.Latin1.GetString(chunk.Data.Span)));
    }

    private static TaskFile NewFile(string path, int length) => new(path) { Content = new MemoryStream(new byte[length]), Length = length };

    private static Task WriteAsync(ITaskController task, params TaskFile[] files) =>
        ((ITaskFileSource)task).WriteFilesAsync(files.ToAsyncEnumerable(), Cancel);

    private static async Task AssertFailsAsync(SwarmErrorCode code, Task call) =>
        Assert.Equal(code, (await Assert.ThrowsAsync<SwarmException>(() => call)).Code);
}

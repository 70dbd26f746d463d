// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Docker;
using Swarm.Runtime.Internal;
using Swarm.Tests.Engines;
using CommandStart = Swarm.Api.Ext.CommandStart;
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
        ClusterTask run = Run(@"head -c 40000 /dev/zero; printf '\n\377\300\301'");
        string expected = new string('\0', 40000) + "\n\u00ff\u00c0\u00c1";
        ITaskController first = on.Controller(run);

        Assert.Equal(expected, await TextAsync(await StartRunAsync(first, new byte[8 << 20])));

        await first.DisposeAsync();
        await using ITaskController adopted = on.Controller(run);
        Assert.Equal(expected, await TextAsync(await ((ITaskAttachSource)adopted).AttachAsync(default, MaxOutput, Cancel)));
        await adopted.WaitAsync(Cancel);
        Assert.NotNull(((ITaskAttachSource)adopted).RunTime);
    }

    [Fact]
    public async Task Logs_MoreThanTheGuestKeeps_HaveTheEndAndANotice()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        await using ITaskController task = on.Controller(Run("seq 1000000"));
        Assert.Equal(MaxOutput + 1, (await TextAsync(await StartRunAsync(task, []))).Length);

        List<TaskLogLine> lines = await ((ITaskLogSource)task).ReadLogsAsync(new(), Cancel).ToListAsync(Cancel);

        Assert.Equal(LogSelection.DroppedNotice, lines[0].Data);
        Assert.Equal("1000000", Encoding.UTF8.GetString(lines[^1].Data.Span));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Wait_LimitedTaskFloods_TheEngineLogsOnlyItsShare(bool hasTerminal)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask task = Limit(Service("sleep 3; timeout 8 yes 0123456789abcdef; echo; echo end", c => c.Tty = hasTerminal));
        ITaskController controller = await on.RunAsync(task);

        await controller.WaitAsync(Cancel).WaitAsync(TestLimits.LongRun, Cancel);

        // The engine's buffers hold about 80,000 of these lines, and the budget pays for as many.
        List<TaskLogLine> lines = await ((ITaskLogSource)controller).ReadLogsAsync(new(), Cancel).ToListAsync(Cancel);
        Assert.InRange(lines.Count, 1000, 200_000);
        Assert.Equal("end", Encoding.UTF8.GetString(lines[^1].Data.Span).TrimEnd());
    }

    [Fact]
    public async Task Follow_ReaderFallsSeveralFilesBehind_IsToldOfEveryGap()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ClusterTask task = Service("echo 0; until [ -e /tmp/go ]; do sleep 0.1; done; seq 300000; sleep 999");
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
        string? volume = (await on.InspectAsync(Assert.Single(await on.ContainersAsync())))
            .Mounts!.Single(static m => m.Destination == "/etc")
            .Name;
        await task.RemoveAsync(Cancel);

        Assert.DoesNotContain((await on.Others.Volumes.ListAsync(new(), cancellationToken: Cancel)).Volumes ?? [], v => v.Name == volume);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Files_NamedUser_OwnsOnlyWhatIsCreated(bool isService)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(Create(isService, "idle", static c => c.User = "nobody"));
        string name = new('n', 150);

        await WriteAsync(task, new TaskFile("/tmp") { Kind = TaskFileKind.Directory }, NewFile($"tmp/new/{name}", 3));

        Assert.Equal("0 1777\n65534 755\n65534 644\n", await ExecAsync(task, $"cd /tmp/new; ln {name} twin; stat -c '%u %a' .. . twin"));
        long[] lengths = await ((ITaskFileSource)task).ReadFilesAsync("/tmp/new", Cancel).Select(static f => f.Length).ToArrayAsync(Cancel);
        Assert.Equal([0L, 3L, 3L], lengths);
        await WriteAsync(task, new TaskFile("/tmp/link") { Kind = TaskFileKind.Other, LinkTarget = "/etc/passwd" });
        Assert.Equal("/etc/passwd", (await ((ITaskFileSource)task).ReadFilesAsync("/tmp/link", Cancel).SingleAsync(Cancel)).LinkTarget);
        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, WriteAsync(task, NewFile("/etc", 1)));
        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, WriteAsync(task, NewFile(isService ? "/dev/shm/hidden" : "/proc/1/mem", 1)));
        await AssertFailsAsync(SwarmErrorCode.InvalidArgument, WriteAsync(task, new TaskFile("/tmp/short") { Length = 1 }));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Files_FullDisk_IsResourceExhausted(bool isService)
    {
        await using EngineUnderTest on = await EngineUnderTest.StartAsync(new PrivateEngineOptions { DataSize = "64m" });
        ITaskController task = await on.RunAsync(Create(isService, "idle"));

        await AssertFailsAsync(SwarmErrorCode.ResourceExhausted, WriteAsync(task, NewFile("/large", 80 << 20)));
    }

    // moby/moby#46782
    [Fact]
    public async Task Terminate_StalledDownload_AbortsIt()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(Service("idle"));
        await ExecAsync(task, "truncate -s 1G /large");
        await using IAsyncEnumerator<TaskFile> files = ((ITaskFileSource)task).ReadFilesAsync("/large", Cancel).GetAsyncEnumerator(Cancel);
        Assert.True(await files.MoveNextAsync());

        await task.TerminateAsync(Cancel);

        await AssertFailsAsync(SwarmErrorCode.Aborted, files.Current.Content.CopyToAsync(Stream.Null, Cancel));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Connect_ToAnyContainer_RelaysWithHalfClose(bool isService, bool readOnly)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        await on.Executor.DescribeAsync(Cancel);
        ITaskController task = await on.RunAsync(
            Create(isService, "nc -ll -p 8001 -e sleep 999 & nc -ll -p 8000 -e wc -c", c => c.ReadOnly = readOnly)
        );
        var ports = (ITaskConnectionSource)task;
        await ExecAsync(task, "until [ $(netstat -ltn | grep -c :800) = 2 ]; do sleep 0.05; done");

        await AssertFailsAsync(SwarmErrorCode.FailedPrecondition, ports.ConnectAsync(1, Cancel));
        await (await ports.ConnectAsync(8001, Cancel)).DisposeAsync();
        await using TaskConnection connection = await ports.ConnectAsync(8000, Cancel);
        await connection.WriteAsync(new byte[1_000_000], Cancel);
        await connection.CompleteWritesAsync(Cancel);

        using var reader = new StreamReader(connection);
        Assert.Equal("1000000\n", await reader.ReadToEndAsync(Cancel));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Exec_DisposedWithoutAShellInTheImage_KillsItsTree(bool isService)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        ITaskController task = await on.RunAsync(Create(isService, "sleep 999"));
        var start = new ExecStart { Command = { "ash", "-c", "trap '' HUP; rm /bin/sh; env -i /bin/sleep 7777 & echo ready; wait" } };
        ITaskExec exec = await ((ITaskExecSource)task).StartExecAsync(start, Cancel);
        await exec.ReadOutputAsync(Cancel);

        await exec.DisposeAsync();

        Assert.DoesNotContain("sleep 7777", await ExecAsync(task, "ps"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(10)]
    [InlineData(8 << 20)]
    public async Task Restart_WithUnreadInputAndOutput_LosesNothing(int length)
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        byte[] input = Sandboxes.SandboxLab.RandomBytes(length);
        string expected = $"before\n{Convert.ToHexStringLower(System.Security.Cryptography.SHA256.HashData(input))}  -\n";
        static string Script(string gate) => $"echo before; until [ -e {gate} ]; do sleep 0.05; done; sha256sum";
        ClusterTask run = Run(Script("/main"));
        ITaskController first = on.Controller(run);
        await StartRunAsync(first, input);
        var start = new CommandStart
        {
            Id = "c1",
            Program = new() { Command = { "sh", "-c", Script("/command") } },
            MaxOutputBytes = MaxOutput,
        };
        ITaskCommand command = await ((ITaskCommandSource)first).StartCommandAsync(start, input, Cancel);
        await command.ReadOutputAsync(Cancel).FirstAsync(Cancel);

        await command.DisposeAsync();
        await first.DisposeAsync();
        await using ITaskController second = on.Controller(run);

        IAsyncEnumerable<ExecChunk> output = await ((ITaskAttachSource)second).AttachAsync(input, MaxOutput, Cancel);
        TaskControllerException error = await Assert.ThrowsAsync<TaskControllerException>(() => second.StartAsync(Cancel));
        await using ITaskCommand found = (await ((ITaskCommandSource)second).FindCommandAsync("c1", input, Cancel))!;
        await WriteAsync(second, NewFile("/command", 0));
        Assert.Equal(expected, await TextAsync(found.ReadOutputAsync(Cancel)));
        Assert.Equal(0, await found.WaitAsync(Cancel));
        await WriteAsync(second, NewFile("/main", 0));
        Assert.Equal(expected, await TextAsync(output));
        Assert.Equal(TaskControllerErrorKind.AlreadyStarted, error.Kind);
    }

    [Fact]
    public async Task Wait_OverTheDiskLimit_EvictsOnlyTheWriter()
    {
        await using EngineUnderTest on = await EngineUnderTest.OnAsync(shared.Engine);
        var options = new DockerExecutorOptions { Endpoint = shared.Engine.Endpoint, SandboxDiskLimitBytes = 8 << 20 };
        await using var executor = new DockerExecutor(options);
        ClusterTask large = Sandbox("head -c 10000000 /dev/zero >/large; sleep 999");
        ClusterTask small = Sandbox("truncate -s 1G /sparse; sleep 999");
        small.Id = "task2";
        await (await on.RunAsync(large)).DisposeAsync();
        await (await on.RunAsync(small)).DisposeAsync();
        await using ITaskController innocent = executor.CreateController(small, ITaskDependencies.None);
        await using ITaskController writer = executor.CreateController(large, ITaskDependencies.None);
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
        await using ITaskController writer = executor.CreateController(task, ITaskDependencies.None);
        await writer.PrepareAsync(Cancel);

        var exit = await Assert.ThrowsAsync<TaskExitException>(() => writer.StartAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel));
        await writer.RemoveAsync(Cancel);

        Assert.True(exit.IsEvicted);
    }

    private static ClusterTask Sandbox(string script) => Create(isService: false, script);

    private static ClusterTask Service(string script, Action<Api.ContainerSpec>? change = null) => Create(isService: true, script, change);

    private static ClusterTask Create(bool isService, string script, Action<Api.ContainerSpec>? change = null)
    {
        ClusterTask task = EngineUnderTest.TaskOf("task1", change);
        task.ServiceId = isService ? task.ServiceId : "";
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
        task.ServiceAnnotations.Labels[TaskSettings.MaxOutputLabel.Name] = $"{MaxOutput}";
        return task;
    }

    private static async Task<IAsyncEnumerable<ExecChunk>> StartRunAsync(ITaskController task, byte[] input)
    {
        await task.PrepareAsync(Cancel);
        IAsyncEnumerable<ExecChunk> output = await ((ITaskAttachSource)task).AttachAsync(input, MaxOutput, Cancel);
        await task.StartAsync(Cancel);
        return output;
    }

    private static async Task<string> ExecAsync(ITaskController task, string script)
    {
        await using ITaskExec exec = await ((ITaskExecSource)task).StartExecAsync(new() { Command = { "ash", "-c", script } }, Cancel);
        string text = "";
        while (await exec.ReadOutputAsync(Cancel).WaitAsync(TestLimits.Hang, Cancel) is { } chunk)
        {
            text += Encoding.Latin1.GetString(chunk.Data.Span);
        }

        return text;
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

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using System.Net.Sockets;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Unix.Internal;
using static Swarm.Runtime.Process.Tests.ExecutorFixture;

namespace Swarm.Runtime.Process.Tests;

public sealed class StandaloneTaskTests : IAsyncDisposable
{
    private const int Limit = 200_000;

    private readonly ExecutorFixture _fixture = new();

    private TaskDirectory Paths => new(_fixture.TasksDirectory, "t1");

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Theory]
    [InlineData("cat; cat /dev/stdin >&2", "input|input")]
    [InlineData("printf a; printf b >/dev/stdout; printf c >&2; printf d >/dev/stderr", "ab|cd")]
    [InlineData("sleep 1000 & printf 42", "42|")]
    public async Task Attach_Script_ReturnsExactOutput(string script, string expected)
    {
        ProcessTaskController task = await PrepareAsync(Shell(script));
        Assert.Equal(expected, await RunAsync(task));
        Assert.NotNull(task.RunTime);
    }

    [Fact]
    public async Task Attach_Flood_KeepsOneByteMoreThanTheLimit()
    {
        await RunAsync(await PrepareAsync(Shell("head -c 5000000 /dev/zero")));
        Assert.Equal(Limit + 1, new FileInfo(Paths.RawStdout).Length);
    }

    [Fact]
    public async Task Attach_ExitWhileTheAgentIsDown_ReplaysEverything()
    {
        ProcessSpec spec = Shell("printf before; until [ -e go ]; do sleep 0.01; done; printf after; exit 3");
        ProcessTaskController task = await PrepareAsync(spec);
        await task.AttachAsync(default, Limit);
        await task.StartAsync();
        await _fixture.DetachAsync();
        File.WriteAllText(Path.Combine(Paths.Work, "go"), "");
        AwaitDeath(SupervisorReport.Read(Paths.Report).CommandPid!.Value);
        for (int i = 0; i < 2; i++)
        {
            await _fixture.RestartAsync();
            task = Create(spec);
            Assert.Equal("beforeafter|", await TextAsync(await task.AttachAsync(default, Limit)));
            Assert.Equal(3, (await ExitAsync(task)).ExitCode);
        }
    }

    [Fact]
    public async Task Start_PowerFailureKeptOnlyTheFlushedFile_DoesNotRunAgain()
    {
        await RunAsync(await PrepareAsync(Shell("true")));
        await _fixture.DetachAsync();
        _fixture.Rewrite(static record => record with { BootId = "earlier" });
        File.Move(Paths.Record, Paths.Record + ".tmp");
        File.Delete(Paths.Report);
        _fixture.TakeOver();
        Assert.Equal(TaskControllerErrorKind.AlreadyStarted, await KindAsync(Create(Shell("true")).StartAsync()));
    }

    [Fact]
    public async Task Start_RelativeProgram_RunsOnceItIsUploaded()
    {
        ProcessTaskController task = await PrepareAsync(new ProcessSpec { Command = "./bin/run.sh" });
        Assert.Equal(TaskControllerErrorKind.Fatal, await KindAsync(task.StartAsync()));
        await UploadAsync(task, "bin/run.sh", "#!/bin/sh\nprintf hi");
        Assert.Equal("hi|", await RunAsync(task));
    }

    [Fact]
    public async Task Command_AcrossARestart_KeepsItsSandboxAndBackgroundProcesses()
    {
        ProcessTaskController task = await PrepareAsync(Shell("cat"));
        await task.StartAsync();
        ITaskCommand server = await task.StartCommandAsync(
            new()
            {
                Program = new() { Command = { "sh", "-c", "sleep 1000 & printf $!" } },
                MaxOutputBytes = Limit,
            },
            default
        );
        string child = (await TextAsync(server.ReadOutputAsync())).TrimEnd('|');
        ITaskCommand slow = await task.StartCommandAsync(
            new()
            {
                Program = new() { Command = { "sh", "-c", "printf x; exec sleep 1000" } },
                MaxOutputBytes = Limit,
            },
            default
        );
        await slow.ReadOutputAsync().FirstAsync();
        await _fixture.RestartAsync();

        ITaskCommand found = (await Create(Shell("cat")).FindCommandAsync(slow.Id, default))!;
        await found.KillAsync();
        Assert.Equal("x|", await TextAsync(found.ReadOutputAsync()));
        Assert.Equal(137, await found.WaitAsync());
        Assert.True(IsAlive(child));
    }

    [Fact]
    public async Task Files_Link_IsCopiedAsALink()
    {
        ProcessTaskController task = await PrepareAsync(Shell("true"));
        TaskFile[] link = [new("repo/link") { Kind = TaskFileKind.Other, LinkTarget = "/etc/passwd" }];

        await task.WriteFilesAsync(link.ToAsyncEnumerable());
        await task.WriteFilesAsync(link.ToAsyncEnumerable());

        Assert.Equal([null, "/etc/passwd"], await task.ReadFilesAsync("repo").Select(static file => file.LinkTarget).ToArrayAsync());
    }

    [Fact]
    public async Task Files_LinksAndPipes_NeverLeadOutside()
    {
        string outside = Path.Combine(_fixture.Options.StateDirectory, "outside");
        File.WriteAllText(outside, "secret");
        ProcessTaskController task = await PrepareAsync(Shell($"ln -s {outside} soft; ln {outside} hard; ln -s ../../.. up; mkfifo pipe"));
        await RunAsync(task);

        Assert.Equal(3, await task.ReadFilesAsync(".").CountAsync(static file => file.Kind == TaskFileKind.Other));
        foreach (string path in new[] { outside, "../report", "up/outside", Paths.Work + "2/file" })
        {
            SwarmException write = await Assert.ThrowsAsync<SwarmException>(() => UploadAsync(task, path, "new"));
            SwarmException read = await Assert.ThrowsAsync<SwarmException>(async () => await task.ReadFilesAsync(path).CountAsync());
            Assert.Equal((SwarmErrorCode.InvalidArgument, SwarmErrorCode.InvalidArgument), (write.Code, read.Code));
        }

        foreach (string path in new[] { "soft", "hard", "pipe" })
        {
            await UploadAsync(task, path, "new");
        }

        Assert.Equal("secret", File.ReadAllText(outside));
    }

    [Fact]
    [Level(TestLevel.Long)]
    [Needs(TestMachine.Root)]
    public async Task Prepare_AsRoot_GivesEachTaskAnUnprivilegedUser()
    {
        _fixture.Options.DefaultUser = "";
        ProcessTaskController task = await PrepareAsync(Shell("echo more >> a/file && touch a/other"));
        await Create(Shell("true"), "t2").PrepareAsync();
        Assert.NotEqual(_fixture.Record().ServiceUser!.Id, _fixture.Record("t2").ServiceUser!.Id);
        await UploadAsync(task, "a/file", "text");
        await RunAsync(task);

        File.CreateHardLink(Path.Combine(Paths.Work, "stolen"), Paths.Record);
        Assert.Equal(TaskFileKind.Other, (await task.ReadFilesAsync("stolen").SingleAsync()).Kind);
    }

    [Fact]
    public async Task Connect_ListenerOfAnotherProcess_IsNeverContacted()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        ProcessTaskController task = await PrepareAsync(Shell("cat"));
        await task.StartAsync();

        SwarmException error = await Assert.ThrowsAsync<SwarmException>(() => task.ConnectAsync(((IPEndPoint)listener.LocalEndpoint).Port));
        Assert.Equal(SwarmErrorCode.FailedPrecondition, error.Code);
        Assert.False(listener.Pending());
    }

    private static async Task UploadAsync(ProcessTaskController task, string path, string text)
    {
        using var content = new MemoryStream(Encoding.UTF8.GetBytes(text));
        var file = new TaskFile(path)
        {
            Content = content,
            Length = content.Length,
            Mode = TaskDirectory.Private,
        };
        await task.WriteFilesAsync(new[] { file }.ToAsyncEnumerable());
    }

    private static async Task<string> RunAsync(ProcessTaskController task)
    {
        IAsyncEnumerable<ExecChunk> output = await task.AttachAsync("input"u8.ToArray(), Limit);
        await task.StartAsync();
        await WaitAsync(task);
        return await TextAsync(output);
    }

    private static async Task<string> TextAsync(IAsyncEnumerable<ExecChunk> output)
    {
        List<ExecChunk> chunks = await output.ToListAsync().AsTask().WaitAsync(TestLimits.Hang);
        ILookup<LogStream, string> text = chunks.ToLookup(static c => c.Stream, static c => Encoding.UTF8.GetString(c.Data.Span));
        return $"{string.Concat(text[LogStream.Stdout])}|{string.Concat(text[LogStream.Stderr])}";
    }

    private async Task<ProcessTaskController> PrepareAsync(ProcessSpec spec)
    {
        ProcessTaskController task = Create(spec);
        await task.PrepareAsync();
        return task;
    }

    private ProcessTaskController Create(ProcessSpec spec, string id = "t1")
    {
        ClusterTask task = _fixture.Task(spec, id);
        task.ServiceId = "";
        return (ProcessTaskController)_fixture.Executor.CreateController(task, ITaskDependencies.None);
    }
}

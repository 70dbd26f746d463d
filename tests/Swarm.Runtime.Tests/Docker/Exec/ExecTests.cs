// SPDX-License-Identifier: Apache-2.0
using System.Collections.Concurrent;
using System.Text;
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Runtime.Docker.Tests.Engine;

public sealed class ExecTests
{
    private const string Upgraded = "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task StartExec_Pipes_CopiesBothDirectionsAndTheirEnds()
    {
        await using FakeEngine fake = Engine(async call =>
        {
            await call.RawAsync(Upgraded);
            string input = await call.ReadToEndAsync();
            await call.RawAsync($"\u0001\0\0\0\0\0\0{(char)input.Length}{input}\u0002\0\0\0\0\0\0\u0004oops");
        });
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskExec exec = await StartAsync(
            executor,
            new ExecStart
            {
                Command = { "cat" },
                Env = { "A=1" },
                User = "me",
                Dir = "/d",
            }
        );

        await exec.WriteInputAsync("some "u8.ToArray(), Cancel);
        await exec.WriteInputAsync("input"u8.ToArray(), Cancel);
        await exec.CloseInputAsync(Cancel);

        Assert.Equal([(LogStream.Stdout, "some input"), (LogStream.Stderr, "oops")], await ReadAsync(exec));
        Assert.Equal(3, await exec.WaitAsync(Cancel));
        FakeCall created = fake.Calls.First(static c => c.Path == "/containers/c1/exec");
        Assert.Matches("""(?s)"User":"me".*"TTY":false.*"Env":\["A=1","SWARM_EXEC_ID=.*"WorkingDir":"/d".*"Cmd":\["cat"\]""", created.Body);
    }

    [Fact]
    public async Task StartExec_Terminal_HasItsSizeAndOneOutput()
    {
        await using FakeEngine fake = Engine(async call =>
        {
            await call.RawAsync(Upgraded);
            await call.RawAsync($"got {await call.ReadTextAsync(3)}");
        });
        await using var executor = new DockerExecutor(fake.Options());
        var start = new ExecStart
        {
            Command = { "sh" },
            TerminalSize = new TerminalSize { Rows = 24, Columns = 80 },
        };
        await using ITaskExec exec = await StartAsync(executor, start);

        await exec.ResizeAsync(new TerminalSize { Rows = 50, Columns = 132 }, Cancel);
        await exec.WriteInputAsync("ls"u8.ToArray(), Cancel);
        await exec.CloseInputAsync(Cancel); // Ctrl-D

        Assert.Equal([(LogStream.Stdout, "got ls\u0004")], await ReadAsync(exec));
        Assert.Equal(
            """{"Detach":false,"Tty":true,"ConsoleSize":[24,80]}""",
            fake.Calls.Single(static c => c.Path == "/exec/e1/start").Body
        );
        Assert.Equal(["h=24&w=80", "h=50&w=132"], fake.Calls.Where(static c => c.Path == "/exec/e1/resize").Select(static c => c.Query));
    }

    // An engine keeps a process running after its client disconnects.
    [Fact]
    public async Task Dispose_ProgramRuns_SendsSignalsInTheContainer()
    {
        var signals = new ConcurrentQueue<string>();
        await using FakeEngine fake = Engine(
            async call =>
            {
                await call.RawAsync(Upgraded);
                await call.HangAsync();
            },
            signals
        );
        await using var executor = new DockerExecutor(fake.Options());
        ITaskExec exec = await StartAsync(executor, new ExecStart { Command = { "sleep", "1000" }, User = "me" });

        await exec.DisposeAsync();

        Assert.Equal(["HUP", "KILL"], signals);
        string[] bodies = [.. fake.Calls.Where(static c => c.Path == "/containers/c1/exec").Select(static c => c.Body)];
        string variable = bodies[0][bodies[0].IndexOf("SWARM_EXEC_ID=", StringComparison.Ordinal)..].Split('"')[0];
        Assert.All(bodies[1..], body => Assert.Contains($"\"{variable}\"", body, StringComparison.Ordinal));
        Assert.All(bodies, static body => Assert.Contains("\"User\":\"me\"", body, StringComparison.Ordinal));
    }

    [Fact]
    public async Task StartExec_EngineRejects_ReturnsItsReason()
    {
        await using FakeEngine fake = Engine(static call => call.RejectAsync(409, "container is paused"));
        await using var executor = new DockerExecutor(fake.Options());

        var error = await Assert.ThrowsAsync<TaskControllerException>(() => StartAsync(executor, new ExecStart { Command = { "sh" } }));

        Assert.Equal("container is paused", error.Message);
    }

    [Fact]
    public async Task StartExec_ContainerHasEnded_IsRejected()
    {
        await using var fake = new FakeEngine(static call => call.JsonAsync(OneContainer.Inspection(OneContainer.Ended())));
        await using var executor = new DockerExecutor(fake.Options());

        var error = await Assert.ThrowsAsync<TaskControllerException>(() => StartAsync(executor, new ExecStart { Command = { "sh" } }));

        MessageAssert.Mentions(error.Message, "task1", "not running");
    }

    [Theory]
    [InlineData(
        """{"cpu_stats":{"cpu_usage":{"total_usage":2500000000}},"memory_stats":{"usage":5000,"stats":{"inactive_file":1000}}}""",
        4000L
    )]
    [InlineData(
        """{"cpu_stats":{"cpu_usage":{"total_usage":2500000000}},"memory_stats":{"usage":5000,"stats":{"inactive_file":0,"total_inactive_file":2000}}}""",
        3000L
    )]
    [InlineData("""{"cpu_stats":{"cpu_usage":{"total_usage":0}},"memory_stats":{}}""", null)]
    public async Task Measure_Container_DoesNotCountFilesThatTheKernelCanRemove(string stats, long? memory)
    {
        await using var fake = new FakeEngine(call =>
            call.JsonAsync(call.Path == "/containers/c1/stats" ? stats : OneContainer.Inspection(OneContainer.Running))
        );
        await using var executor = new DockerExecutor(fake.Options());
        await using ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());

        TaskResourceUsage? measured = await ((ITaskUsageSource)controller).MeasureAsync(Cancel);

        TaskResourceUsage? expected = memory is { } bytes
            ? new TaskResourceUsage { CpuTime = TimeSpan.FromSeconds(2.5), MemoryBytes = bytes }
            : null;
        Assert.Equal(expected, measured);
        Assert.Contains("one-shot", fake.Calls.Single(static c => c.Path == "/containers/c1/stats").Query, StringComparison.Ordinal);
    }

    // The first exec is "e1", and the others send signals. Nothing is running after SIGKILL.
    private static FakeEngine Engine(Func<FakeCall, Task> start, ConcurrentQueue<string>? signals = null)
    {
        int programs = 0;
        return new FakeEngine(async call =>
        {
            switch (call.Path)
            {
                case "/containers/c1/exec":
                    string id = $"e{Interlocked.Increment(ref programs)}";
                    if (id != "e1")
                    {
                        signals!.Enqueue(call.Body.Contains("\"9\"]", StringComparison.Ordinal) ? "KILL" : "HUP");
                    }

                    await call.JsonAsync($$"""{"Id":"{{id}}"}""", 201);
                    break;
                case "/exec/e1/start":
                    await start(call);
                    break;
                case "/exec/e1/json":
                    bool isRunning = signals?.Contains("KILL") == false;
                    await call.JsonAsync(
                        isRunning ? """{"ID":"e1","Running":true,"Pid":7}""" : """{"ID":"e1","Running":false,"ExitCode":3}"""
                    );
                    break;
                case "/info":
                    await call.JsonAsync("""{"OSType":"linux","Architecture":"x86_64"}""");
                    break;
                case "/containers/c1/archive":
                    await call.GuestStatusAsync();
                    break;
                case "/exec/e1/resize":
                    await call.JsonAsync("");
                    break;
                case var other when other.StartsWith("/exec/", StringComparison.Ordinal):
                    await call.RawAsync(Upgraded);
                    break;
                default:
                    await call.JsonAsync(OneContainer.Inspection(OneContainer.Running));
                    break;
            }
        });
    }

    private static async Task<ITaskExec> StartAsync(DockerExecutor executor, ExecStart start)
    {
        ITaskController controller = OneContainer.ControllerOf(executor, OneContainer.Task());
        return await ((ITaskExecSource)controller).StartExecAsync(start, Cancel);
    }

    private static async Task<List<(LogStream Stream, string Text)>> ReadAsync(ITaskExec exec)
    {
        var output = new List<(LogStream Stream, string Text)>();
        while (await exec.ReadOutputAsync(Cancel) is { } chunk)
        {
            string text = Encoding.UTF8.GetString(chunk.Data.Span);
            if (output is [.., var last] && last.Stream == chunk.Stream)
            {
                output[^1] = (last.Stream, last.Text + text);
            }
            else
            {
                output.Add((chunk.Stream, text));
            }
        }

        return output;
    }
}

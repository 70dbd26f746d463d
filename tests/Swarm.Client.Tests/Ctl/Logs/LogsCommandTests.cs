// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Client;
using Swarm.Samples.Swarmctl;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the <c>logs</c> commands.</summary>
public sealed class LogsCommandTests
{
    [Fact]
    public async Task Logs_Flags_SelectAndFormatTheLines()
    {
        var logs = new LogLines(
            new LogMessage
            {
                Context = new LogContext
                {
                    ServiceId = "s1",
                    TaskId = "t1",
                    NodeId = "n1",
                },
                Data = ByteString.CopyFromUtf8("hello\n"),
                Timestamp = new Timestamp { Seconds = 1_795_447_590 },
                Attrs =
                {
                    new LogAttr { Key = "tier", Value = "front" },
                    new LogAttr { Key = "A", Value = "1" },
                },
            }
        );
        await using TestManager manager = await TestManager.StartAsync(logs: logs);
        await manager.PutAsync(TestObjects.Service());
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Task("t1", TestObjects.Service()));

        string output = (await manager.CtlAsync("node", "logs", "node-1", "-n", "2", "--since", "2026-01-31T12:00:00Z", "-t", "--details"))
            .Succeeded()
            .Output;

        Assert.Equal("2026-11-23T15:26:30Z web.1.t1@node-1    | tier=front,A=1 hello\n", output);
        Assert.Equal(["n1"], logs.LastRequest!.Selector.NodeIds);
        Assert.Equal((-3L, 1_769_860_800L), (logs.LastRequest.Options.Tail, logs.LastRequest.Options.Since.Seconds));

        Assert.Equal("hello\n", (await manager.CtlAsync("task", "logs", "t1", "--raw", "--tail", "all")).Succeeded().Output);
        Assert.Equal(("t1", 0L), (Assert.Single(logs.LastRequest.Selector.TaskIds), logs.LastRequest.Options.Tail));
        Assert.Equal("web.1@node-1    | hello\n", (await manager.CtlAsync("service", "logs", "web", "--no-task-ids")).Succeeded().Output);
        (await manager.CtlAsync("service", "logs", "web", "--since", "yesterday")).FailedWith("use a duration such as 10m, or a timestamp");
    }

    [Fact]
    public async Task Logs_Lines_SayWhereTheyComeFrom()
    {
        var context = new LogContext
        {
            ServiceId = "s1",
            TaskId = "t1",
            NodeId = "n1",
        };
        await using TestManager manager = await TestManager.StartAsync(
            logs: new LogLines(
                new LogMessage
                {
                    Context = context,
                    Stream = LogStream.Stdout,
                    Data = ByteString.CopyFromUtf8("hello\n"),
                },
                new LogMessage
                {
                    Context = context,
                    Stream = LogStream.Stderr,
                    Data = ByteString.CopyFromUtf8("oh"),
                }
            )
        );
        await manager.PutAsync(TestObjects.Service());
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Task("t1", TestObjects.Service()));

        CtlResult result = await manager.CtlAsync("service", "logs", "web");

        Assert.Equal((0, "web.1.t1@node-1    | hello\n", "web.1.t1@node-1    | oh\n"), (result.Exit, result.Output, result.Error));
    }

    [Fact]
    public async Task Logs_ManyLines_TakeFewWritesInOrder()
    {
        string text = string.Concat(Enumerable.Range(0, 20_000).Select(static i => $"{i}\n"));
        var block = new LogMessage
        {
            Context = new LogContext { TaskId = "t1", NodeId = "n1" },
            Data = ByteString.CopyFromUtf8(text),
        };
        var error = new LogMessage(block) { Stream = LogStream.Stderr, Data = ByteString.CopyFromUtf8("oh\n") };
        await using TestManager manager = await TestManager.StartAsync(logs: new LogLines(block, error, block));
        await manager.PutAsync(TestObjects.Service());
        List<string> writes = [];
        await using var output = new RecordingWriter(writes) { NewLine = "\n" };
        await using var errors = new RecordingWriter(writes) { NewLine = "\n" };
        var cli = new Cli(output, errors, TimeProvider.System, _ => new SwarmClient(manager.Client.Invoker), live: false);

        Assert.Equal(0, await App.RunAsync(cli, ["service", "logs", "--raw", "web"]));

        Assert.Equal(text + "oh\n" + text, string.Concat(writes));
        Assert.InRange(writes.Count, 3, 20);
    }

    [Fact]
    public async Task Logs_MessageOfTheManager_IsAWarning()
    {
        await using TestManager manager = await TestManager.StartAsync(
            logs: new LogLines(
                new LogMessage
                {
                    Context = new LogContext { NodeId = "n9" },
                    Stream = LogStream.Stderr,
                    Data = ByteString.CopyFromUtf8("node n9 was removed\n"),
                }
            )
        );
        await manager.PutAsync(TestObjects.Service());

        CtlResult result = await manager.CtlAsync("service", "logs", "web");

        Assert.Equal((0, "", "Warning: node n9 was removed\n"), (result.Exit, result.Output, result.Error));
    }

    [Fact]
    public async Task Logs_TaskAndNodeThatCameLater_AreNamedAsTheOthers()
    {
        var logs = new LogLines(
            new LogMessage
            {
                Context = new LogContext
                {
                    ServiceId = "s1",
                    TaskId = "t2",
                    NodeId = "n2",
                },
                Data = ByteString.CopyFromUtf8("hello\n"),
            }
        );
        await using TestManager manager = await TestManager.StartAsync(logs: logs);
        await manager.PutAsync(TestObjects.Service());
        logs.OnSubscribed = async () =>
        {
            await manager.PutAsync(TestObjects.Node("n2", "node-2"));
            await manager.PutAsync(TestObjects.Task("t2", TestObjects.Service()));
        };

        CtlResult result = await manager.CtlAsync("service", "logs", "--follow", "web");

        Assert.Equal((0, "web.1.t2@node-2    | hello\n"), (result.Exit, result.Output));
    }

    private sealed class RecordingWriter(List<string> writes) : StringWriter
    {
        public override void Write(string? value) => writes.Add(value ?? "");
    }
}

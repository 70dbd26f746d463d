// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;

namespace Swarm.Ctl.Tests;

/// <summary>Tests the <c>task exec</c> and <c>stats</c> commands.</summary>
public sealed class TaskRequestCommandTests
{
    private readonly FakeExecs _execs = new();
    private readonly FakeUsage _usage = new(
        new UsageReport
        {
            Tasks =
            {
                new TaskUsage
                {
                    TaskId = "t1",
                    ServiceId = "s1",
                    NodeId = "n1",
                    NanoCpus = 1_500_000_000,
                    MemoryBytes = 3 << 20,
                },
                new TaskUsage
                {
                    TaskId = "t2",
                    ServiceId = "s1",
                    NodeId = "n2",
                    NanoCpus = 4_000_000,
                    MemoryBytes = 1 << 20,
                },
            },
            MissingNodeIds = { "n3" },
        }
    );

    [Theory]
    [InlineData("web", "t1")]
    [InlineData("web.2", "t3")]
    [InlineData("web.3", null)]
    public async Task Exec_NameOfAServiceOrSlot_UsesARunningTask(string name, string? task)
    {
        await using TestManager manager = await StartAsync();
        await manager.PutAsync(TestObjects.Replaced(TestObjects.Task("t0", TestObjects.Service(), slot: 2), 10));
        await manager.PutAsync(TestObjects.Task("t3", TestObjects.Service(), slot: 2));

        CtlResult result = await manager.CtlAsync("task", "exec", name, "cat");

        Assert.Equal(task, _execs.Program?.TaskId);
        Assert.Equal(task is null, result.Error.Contains("has no running task", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("task", "exec", "-i", "t1", "cat", "-n", "--help")]
    [InlineData("task", "exec", "-i", "t1", "--", "cat", "-n", "--help")]
    [InlineData("task", "exec", "--interactive", "--", "t1", "cat", "-n", "--help")]
    public async Task Exec_WordsAfterTheTask_BelongToTheProgram(params string[] words)
    {
        await using TestManager manager = await StartAsync();
        manager.Input = "some input";

        CtlResult result = await manager.CtlAsync(words);

        Assert.Equal(new CtlResult(3, "SOME INPUT", "-n --help"), result);
        Assert.Equal(("t1", "cat"), (_execs.Program!.TaskId, _execs.Program.Command[0]));
    }

    [Fact]
    public async Task Exec_NotInteractive_HasNoInput()
    {
        await using TestManager manager = await StartAsync();
        manager.Input = "some input";

        CtlResult result = await manager.CtlAsync("task", "exec", "-e", "A=1", "-e", "B=2,3", "-u", "me", "-w", "/tmp", "t1", "cat");

        Assert.Equal(new CtlResult(3, "", ""), result);
        Assert.Equal(
            new ExecStart
            {
                TaskId = "t1",
                Command = { "cat" },
                Env = { "A=1", "B=2,3" },
                User = "me",
                Dir = "/tmp",
            },
            _execs.Program
        );
    }

    [Fact]
    public async Task Exec_Mistakes_AreExplained()
    {
        await using TestManager manager = await StartAsync();

        (await manager.CtlAsync("task", "exec", "-it", "t1", "sh")).FailedWith("standard input is not a terminal");
        (await manager.CtlAsync("task", "exec", "t1", "missing")).FailedWith("command not found: missing");
        (await manager.CtlAsync("task", "exec", "t9", "sh")).FailedWith("task t9 not found");
    }

    [Fact]
    public async Task Stats_Tasks_ShowsTheirProcessorsAndMemory()
    {
        await using TestManager manager = await StartAsync();

        CtlResult result = await manager.CtlAsync("stats");

        Assert.Equal(
            """
            ID  Name      Node    CPU     Memory
            --  ----      ----    ---     ------
            t1  web.1.t1  node-1  150.0%  3.0 MiB
            t2  web.1.t2  node-2  0.4%    1.0 MiB

            """,
            result.Output
        );
        MessageAssert.Mentions(result.Error, "Warning:", "no statistics from n3.");
    }

    [Theory]
    [InlineData("service", "web 2 1.504")]
    [InlineData("node", "node-1 1 1.5\nnode-2 1 0.004")]
    public async Task Stats_ByServiceOrNode_AddsTheirTasks(string by, string expected)
    {
        await using TestManager manager = await StartAsync();

        CtlResult result = await manager.CtlAsync("stats", "web", "--by", by, "--format", "{{.name}} {{.tasks}} {{.cpus}}");

        Assert.Equal(expected + "\n", result.Output);
        Assert.Equal(["s1"], _usage.LastRequest!.ServiceIds);
    }

    private async Task<TestManager> StartAsync()
    {
        TestManager manager = await TestManager.StartAsync(others: [TaskStreams.BindService(_execs), Usage.BindService(_usage)]);
        await manager.PutAsync(TestObjects.Service());
        await manager.PutAsync(TestObjects.Node("n1", "node-1"));
        await manager.PutAsync(TestObjects.Node("n2", "node-2"));
        foreach (string id in new[] { "t1", "t2" })
        {
            await manager.PutAsync(TestObjects.Task(id, TestObjects.Service()).WithServiceAnnotations(new Annotations { Name = "web" }));
        }

        manager.Time.IsPaused = true;
        return manager;
    }
}

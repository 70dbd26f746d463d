// SPDX-License-Identifier: Apache-2.0
using System.Text;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;
using Microsoft.Extensions.Logging.Abstractions;
using Swarm.Agent.Assignments;
using Swarm.Agent.Requests;
using Swarm.Agent.Tasks;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Runtime.Internal;
using Swarm.Testing;
using Swarm.Tests.Agents;
using Outcome = Swarm.Api.Ext.TaskExit.Types.Outcome;

namespace Swarm.Agent.Tests;

/// <summary>Tests input delivery, captured output and commands, with a client that is wired directly to the task.</summary>
#pragma warning disable CA1001 // The stores are in memory.
public sealed class TaskServingTests
{
    private static readonly CancellationToken None = CancellationToken.None;

    private readonly SimulationLoop _loop = new(7);
    private readonly InMemoryTaskStateStore _store = new();
    private readonly FaultyStore _disk;
    private IExecutor _executor;
    private SimulatedHost? _host;
    private Mailbox _mailbox = null!;
    private TaskSet _tasks = null!;
    private int _starts;

    public TaskServingTests()
    {
        SimulatedHost machine = _loop.AddHost("engine");
        var engine = new FakeContainerEngine(machine, machine.Time) { LosesCommandOutput = true };
        _executor = new FakeContainerExecutor(engine, [new FakeImage("lab", EchoAsync)]);
        _disk = new FaultyStore(_store);
        Restart();
    }

    private InMemoryTaskBlobStore Blobs => (InMemoryTaskBlobStore)_store.Blobs;

    [Fact]
    public void Run_SmallOutput_NeedsTwoWritesAndNoBlob()
    {
        _disk.FailFrom(3);
        Assign("echo", isRun: true);

        Send(new() { Start = true }, "42");

        Assert.Equal("42", Read().Text);
        Assert.Equal(0, Blobs.UsedBytes);
    }

    [Theory]
    [InlineData(10, false)]
    [InlineData(100_000, false)]
    [InlineData(100_001, true)]
    public void Run_AgentCrashesTwice_GivesTheSameExactResult(int length, bool isTruncated)
    {
        string input = string.Concat(Enumerable.Range(0, 30_000))[..length];
        Assign("echo", isRun: true);
        Send(new() { Start = true }, input);

        Restart();
        (string text, TaskExit exit) = Read();
        Restart();

        Assert.Equal(input[..Math.Min(length, 100_000)], text);
        Assert.Equal((Outcome.Exited, isTruncated, 1), (exit.Outcome, exit.OutputTruncated, _starts));
        Assert.Equal((text[5..], exit), Read(offset: 5));
        _mailbox.Post(() => _tasks.Unassign("t1", isExplicit: true));
        _loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal(0, Blobs.UsedBytes);
    }

    [Fact]
    public void Run_AgentCrashesBeforeItSavesTheExit_KeepsTheResult()
    {
        string input = new('x', 5000);
        _disk.FailFrom(2);
        Assign("echo", isRun: true);
        _mailbox.Post(() => _mailbox.Observe(SendAsync()));
        _loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal((1, TaskState.Starting), (_starts, _store.Tasks.Single().Status!.State));
        _disk.Heal();

        Restart();

        (string text, TaskExit exit) = Read();
        Assert.Equal((Outcome.Exited, input, 1), (exit.Outcome, text, _starts));

        async Task SendAsync()
        {
            TaskChannel channel = await OpenAsync(new() { Start = true });
            await channel.ReadAsync(None);
            await channel.SendFilesAsync(AsyncEnumerable.Empty<TaskFile>(), None);
            await channel.SendInputAsync(Encoding.UTF8.GetBytes(input), None);
        }
    }

    [Fact]
    public void Start_FirstUploaderStalls_SecondTakesOver()
    {
        Assign("echo", isRun: true);
        Run(async () => Assert.True((await (await OpenAsync(new() { Start = true })).ReadAsync(None))!.Accepted));

        Send(new() { Start = true }, "second");

        Assert.Equal(("second", 1), (Read().Text, _starts));
    }

    [Fact]
    public void Command_QuotaIsUsedUp_IsFlagged()
    {
        Assign("hang", isRun: false);
        Blobs.Quota = 0;

        Send(Command("a", "flood"), "");

        Assert.True(Read("a").Exit is { ExitCode: 0, OutputTruncated: true, ErrorTruncated: false });
    }

    [Fact]
    public void Command_InputExceedsTheQuota_FailsToStart()
    {
        Assign("hang", isRun: false);
        Blobs.Quota = 0;

        Send(Command("a", "echo"), new string('x', 90_000));

        Assert.Equal((Outcome.FailedToStart, 1), (Read("a").Exit.Outcome, _starts));
    }

    [Fact]
    public void Command_AgentCrashes_KeepsItsOutputAndDeadline()
    {
        Assign("hang", isRun: false);
        Send(Command("a", "hang"), "early");
        _loop.RunFor(TimeSpan.FromSeconds(20));

        Restart();
        Send(Command("a", "hang"), "early");
        (string text, TaskExit exit) = Read("a");

        Assert.Equal(("early", Outcome.TimedOut, 30L, 2), (text, exit.Outcome, exit.Duration.Seconds, _starts));
        Assert.Equal(SwarmErrorCode.AlreadyExists, Assert.Throws<SwarmException>(() => Send(Command("a", "echo"), "")).Code);
    }

    [Fact]
    public void Command_Canceled_IsKilled()
    {
        Assign("hang", isRun: false);
        Send(Command("a", "hang"), "");

        Send(new() { CancelCommand = "a" }, "");

        Assert.Equal(Outcome.Canceled, Read("a").Exit.Outcome);
    }

    [Fact]
    public void Command_Evicted_FailsInsteadOfRunningAgain()
    {
        Assign("hang", isRun: false);
        string input = new('x', 2000);
        for (int i = 0; i <= SandboxCommands.MaxResults; i++)
        {
            Send(Command($"c{i}", "echo"), input);
            Read($"c{i}");
        }

        Restart();

        Assert.Equal(SwarmErrorCode.FailedPrecondition, Assert.Throws<SwarmException>(() => Send(Command("c0", "echo"), input)).Code);
        Assert.Equal(input, Read("c1").Text);
    }

    [Fact]
    public void ReadyPort_ProgramExitsFirst_KeepsItsExitCode()
    {
        Assign("echo", isRun: false, readyPort: "80");

        _loop.RunFor(TimeSpan.FromSeconds(1));

        ClusterTaskStatus status = _store.Tasks.Single().Status!;
        Assert.Equal(TaskState.Failed, status.State);
        Assert.True(TaskExits.Of(status) is { Outcome: Outcome.Exited, ExitCode: 0 });
    }

    private static TaskRequest Command(string id, string program) =>
        new()
        {
            StartCommand = new()
            {
                Id = id,
                Program = new() { Command = { program } },
                InputHash = ByteString.CopyFromUtf8("hash"),
                Timeout = new Duration { Seconds = 30 },
                MaxOutputBytes = 100_000,
            },
        };

    private Task<int> EchoAsync(FakeProcess process)
    {
        _starts++;
        process.Write(process.Command[0] == "flood" ? new string('x', 90_000) : process.InputText);
        return process.Command[0] == "hang" ? process.RunUntilKilledAsync() : Task.FromResult(0);
    }

    private void Restart()
    {
        _host?.Crash();
        _host = _loop.AddHost($"agent-{_loop.Steps}");
        _mailbox = _host.Create("agent");
        SwarmAgentOptions options = Samples.Options();
        _tasks = new TaskSet(
            options,
            [new MonitoredExecutor(_executor, _host.Time, NullLogger.Instance)],
            new NodeDependencies(ITaskNetworks.None, static _ => ""),
            new StateWriter(_disk, _mailbox, options.RetryDelay, NullLogger.Instance),
            _mailbox,
            new ExecutorMailboxes(options, _host),
            NullLogger.Instance
        );
        Run(async () => _tasks.Restore(await _store.LoadAsync(None)));
    }

    private void Assign(string program, bool isRun, string? readyPort = null)
    {
        ClusterTask task = Samples.Task("t1", isRun ? TaskState.Complete : TaskState.Running, serviceId: "");
        task.Spec.Container = new ContainerSpec { Image = "lab", Command = { program } };
        task.ServiceAnnotations = new Annotations();
        if (isRun)
        {
            task.ServiceAnnotations.Labels[TaskSettings.HoldLabel.Name] = "true";
            task.ServiceAnnotations.Labels[TaskSettings.MaxOutputLabel.Name] = "100000";
        }

        if (readyPort is not null)
        {
            task.ServiceAnnotations.Labels[TaskSettings.ReadyPortLabel.Name] = readyPort;
        }

        _mailbox.Post(() => _tasks.Put(task));
    }

    private void Run(Func<Task> work) => _loop.Run(_mailbox, work, TimeSpan.FromMinutes(1));

    private void Send(TaskRequest request, string input, TaskFile[]? files = null) =>
        Run(async () =>
        {
            await using TaskChannel channel = await OpenAsync(request);
            while (await channel.ReadAsync(None) is { Accepted: true })
            {
                if (request.Start)
                {
                    await channel.SendFilesAsync((files ?? []).ToAsyncEnumerable(), None);
                }

                await channel.SendInputAsync(Encoding.UTF8.GetBytes(input), None);
            }
        });

    private (string Text, TaskExit Exit) Read(string command = "", int offset = 0)
    {
        var text = new StringBuilder();
        TaskExit? exit = null;
        Run(async () =>
        {
            await using TaskChannel channel = await OpenAsync(
                new()
                {
                    ReadOutput = new() { CommandId = command, OutputOffset = offset },
                }
            );
            while (await channel.ReadAsync(None) is { } frame)
            {
                text.Append(frame.Data.ToStringUtf8());
                exit = frame.Exit;
            }
        });
        return (text.ToString(), exit!);
    }

    private Task<TaskChannel> OpenAsync(TaskRequest request) =>
        DirectWire.OpenAsync(request, _mailbox, (channel, closed) =>
            TaskHandlers.ServeAsync(_tasks.Find("t1")!, channel, NullLogger.Instance, closed)
        );
}

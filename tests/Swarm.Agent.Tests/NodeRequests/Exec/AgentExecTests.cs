// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc.Internal;
using Swarm.Runtime;
using Swarm.Tests.Agents;

namespace Swarm.Agent.Tests.Requests;

public sealed class AgentExecTests
{
    private readonly FakeManager _manager = new("a:1") { HasRequests = true };
    private readonly AgentWorld _world;

    public AgentExecTests()
    {
        _world = new AgentWorld(13, _manager);
        _manager.Assigned = static () => Samples.Complete("1", Samples.Put(Samples.Task("t1")));
    }

    [Fact]
    public void Exec_InputAndOutput_AreCopiedUntilTheProgramHasEnded()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();
        Assert.Equal(("sh", 80u), (exec.Start.Command[0], exec.Start.TerminalSize.Columns));
        Assert.True(call.Messages[0].Accepted);

        call.Requests.Send(new TaskFrame { Data = ByteString.CopyFromUtf8("ls") });
        call.Requests.Send(
            new TaskFrame
            {
                TerminalSize = new TerminalSize { Rows = 50, Columns = 100 },
            }
        );
        call.Requests.Send(new TaskFrame { End = true });
        exec.Write("file-1");
        exec.Write("warning", LogStream.Stderr);
        _world.Until(() => exec.Inputs.Count == 3 && call.Messages.Count == 3, "the input and output");
        Assert.Equal(["ls", "<100x50>", "<end>"], exec.Inputs);
        Assert.Equal(("file-1", "warning"), (call.Output, call.Messages[2].ErrorData.ToStringUtf8()));

        exec.Exit(3);
        _world.Until(() => call.ExitCode == 3, "the exit code");
        Assert.False(call.Requests.IsCompleted, "the node must not end the call before the manager");
        call.Requests.End(StatusCode.OK);
        _world.Until(() => exec.IsDisposed, "the end of the program");
    }

    [Fact]
    public void Exec_ClientDisconnects_EndsTheProgram()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();

        call.Requests.End(StatusCode.OK);

        _world.Until(() => exec.IsDisposed, "the end of the program");
        Assert.Null(call.ExitCode);
    }

    [Fact]
    public void Exec_ClientDisconnectsWhileTheProgramDoesNotRead_EndsTheProgram()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();
        exec.Reads = false;
        call.Requests.Send(new TaskFrame { Data = ByteString.CopyFromUtf8("1") });
        call.Requests.Send(new TaskFrame { Data = ByteString.CopyFromUtf8("2") });
        _world.For(TimeSpan.FromSeconds(30));
        Assert.False(exec.IsDisposed);

        call.IsLost = true;
        call.Requests.End(StatusCode.Unavailable);

        _world.Until(() => exec.IsDisposed, "the end of the program", TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Exec_ClientFallsSilent_EndsTheProgram()
    {
        (_, FakeExec exec) = StartExec();

        _world.Until(() => exec.IsDisposed, "the end of the program", TimeSpan.FromSeconds(91));
    }

    [Fact]
    public void Exec_ClientIgnoresFlowControl_IsDisconnected()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();
        exec.Reads = false;

        for (int i = 0; i < 10; i++)
        {
            call.Requests.Send(new TaskFrame { Data = ByteString.CopyFrom(new byte[TaskChannel.MaxDataBytes]) });
        }

        _world.Until(() => call.Requests.IsCompleted && exec.IsDisposed, "the disconnect", TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void Exec_LastTaskIsRemoved_FailsAndTheNodeStopsListening()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();

        _manager.Send(Samples.Incremental("1", "2", Samples.RemoveTask("t1")));

        _world.Until(() => exec.IsDisposed && call.Result is not null, "the result");
        Assert.Equal(TaskChannel.TaskGoneReason, call.Result?.Reason);
        Assert.False(_manager.Dials!.IsCompleted);
        _world.Until(() => _manager.Dials.IsCompleted, "the listener to close", TimeSpan.FromSeconds(61));
    }

    [Fact]
    public void Exec_TaskHasStopped_FailsWithTheReason()
    {
        StartAgent();
        _world.Executor.World["t1"].Exit(0);
        _world.UntilReported("t1", TaskState.Complete);

        FakeExecCall call = Connect("t1", "sh");

        _world.Until(() => call.Result is not null, "the result");
        Assert.Equal(TaskChannel.TaskStoppedReason, call.Result?.Reason);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void NodeOperation_WithATaskId_IsDenied(bool isImages)
    {
        StartAgent();
        TaskRequest request = isImages
            ? new()
            {
                TaskId = "t1",
                Images = new() { List = new() },
            }
            : new()
            {
                TaskId = "t1",
                MeasureUsage = new() { Seconds = 1 },
            };

        FakeExecCall call = Connect(request);

        _world.Until(() => call.Messages.Count > 0, "the response");
        Assert.Single(call.Messages);
        Assert.Contains("applies to a node", call.Result?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Request_OvertakesTheAssignment_WaitsForIt()
    {
        StartAgent();
        FakeExecCall call = Connect(new TaskRequest { TaskId = "t2", Start = true });
        _world.For(TimeSpan.FromSeconds(1));
        Assert.Empty(call.Messages);

        _manager.Send(Samples.Incremental("1", "2", Samples.Put(Samples.Task("t2"))));

        _world.Until(() => call.Result is { ErrorCode: "" }, "the result", TimeSpan.FromSeconds(1));
    }

    [Fact]
    public void FilesAndPorts_ExecIsNotAllowedOnTheNode_AreRejected()
    {
        _world.Options.MaxExecs = 0;
        StartAgent();

        FakeExecCall[] calls = [Connect(new() { TaskId = "t1", Download = "/" }), Connect(new() { TaskId = "t1", Connect = 80 })];

        _world.Until(() => calls.All(static call => call.Result is not null), "the results");
        Assert.All(calls, static call => Assert.Contains("does not allow", call.Result?.Message, StringComparison.Ordinal));
    }

    [Fact]
    public void Exec_SessionOpensAgain_Continues()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();

        _world.Agent.ReopenSession();
        _world.Until(() => _manager.Sessions.Count == 2, "a new session");
        _world.For(TimeSpan.FromSeconds(10));
        exec.Write("still here");

        _world.Until(() => call.Output == "still here", "the output");
        Assert.False(exec.IsDisposed);
    }

    [Fact]
    public void Exec_AgentStops_EndsTheProgram()
    {
        (FakeExecCall _, FakeExec exec) = StartExec();

        _world.Stop(drain: false);

        _world.Until(() => exec.IsDisposed, "the end of the program");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Exec_CancellationCallbackThrows_IsLoggedAndTheAgentStopsCleanly(bool clientDisconnects)
    {
        var log = new RecordedLog();
        _world.Logger = log;
        (FakeExecCall call, FakeExec exec) = StartExec();
        _world.Until(() => exec.ReadToken.CanBeCanceled, "the first read");
        exec.StartToken.Register(static () => throw new FormatException());
        exec.ReadToken.Register(static () => throw new FormatException());

        if (clientDisconnects)
        {
            call.Requests.End(StatusCode.OK);
            _world.Until(() => exec.IsDisposed, "the end of the program");
        }

        _world.Stop(drain: false);

        _world.Until(() => exec.IsDisposed, "the end of the program");
        Assert.Contains(log.Lines, static line => line.Contains("callback registered by executor fake", StringComparison.Ordinal));
    }

    [Fact]
    public void Exec_ExecutorLosesTheProgram_ClientReceivesTheReason()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();

        exec.Failure = new SwarmException(SwarmErrorCode.Unavailable, "the engine stopped");
        exec.Write("");

        _world.Until(() => call.Result?.Message == "the engine stopped", "the reason");
    }

    [Theory]
    [InlineData("t2", "sh", "task t2 not found. It may have been removed")]
    [InlineData("t1", "missing", "command not found: missing")]
    public void Exec_CannotStart_ClientReceivesTheReason(string task, string command, string reason)
    {
        StartAgent();
        _world.Executor.World["t1"].ExecFailure = command == "sh" ? null : new TaskControllerException($"command not found: {command}");

        FakeExecCall call = Connect(task, command);

        _world.Until(() => call.Messages.Count == 1, "the response");
        Assert.Equal(reason, call.Result?.Message);
    }

    [Fact]
    public void Exec_ExecutorIsNotReadyAfterARestart_ClientReceivesTheReason()
    {
        StartAgent();
        FakeStream<TaskDial> before = _manager.Dials!;
        var ready = new TaskCompletionSource();
        _world.Executor.ReconciliationReady = ready.Task;
        _world.Crash();
        _world.OtherStore = new InMemoryTaskStateStore();
        _manager.Assign(Samples.Put(Samples.Task("t1").WithStatus(new ClusterTaskStatus { State = TaskState.Running })));
        _world.Start();
        _world.Until(() => _manager.Dials != before && _world.Agent.TaskCounts.Count > 0, "the new stream of requests");

        FakeExecCall call = Connect("t1", "sh");

        _world.Until(() => call.Messages.Count == 1, "the response");
        Assert.StartsWith("task t1 is not ready yet", call.Result?.Message, StringComparison.Ordinal);

        ready.SetResult();
        _world.Until(() => _world.Executor.Calls.Count(static c => c == "create t1") == 2, "the new controller");
        FakeExecCall next = Connect("t1", "sh");
        _world.Until(() => next.Messages.Count == 1, "the start of the program");
        Assert.True(next.Messages[0].Accepted);
    }

    [Fact]
    public void Exec_MoreThanTheMaximum_IsRejected()
    {
        _world.Options.MaxExecs = 1;
        _ = StartExec();

        FakeExecCall second = Connect("t1", "sh");

        _world.Until(() => second.Messages.Count == 1, "the response");
        Assert.Contains("already running 1 exec sessions", second.Result?.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Exec_NotAllowedOnTheNode_IsRejected()
    {
        _world.Options.MaxExecs = 0;
        StartAgent();

        FakeExecCall call = Connect("t1", "sh");

        _world.Until(() => call.Messages.Count == 1, "the response");
        Assert.Contains("does not allow exec", call.Result?.Message, StringComparison.Ordinal);
    }

    private (FakeExecCall Call, FakeExec Exec) StartExec()
    {
        StartAgent();
        FakeExecCall call = Connect("t1", "sh");
        _world.Until(() => call.Messages.Count == 1, "the start of the program");
        return (call, _world.Executor.World["t1"].Execs[^1]);
    }

    private void StartAgent()
    {
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Until(() => _manager.Dials is not null, "the stream of requests");
    }

    private FakeExecCall Connect(string task, string command)
    {
        var size = new TerminalSize { Rows = 24, Columns = 80 };
        var start = new ExecStart { Command = { command }, TerminalSize = size };
        return Connect(new TaskRequest { TaskId = task, Exec = start });
    }

    private FakeExecCall Connect(TaskRequest request)
    {
        int before = _manager.Execs.Count;
        _manager.Dials!.Send(new TaskDial { Count = 1 });
        _world.Until(() => _manager.Execs.Count > before, "the node to connect");
        FakeExecCall call = _manager.Execs[^1];
        call.Requests.Send(new TaskFrame { Request = request });
        return call;
    }
}

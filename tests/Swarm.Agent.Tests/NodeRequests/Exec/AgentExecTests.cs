// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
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
        Assert.NotNull(call.Messages[1].Response.Started);

        call.Requests.Send(new ExecRequest { Input = ByteString.CopyFromUtf8("ls") });
        call.Requests.Send(
            new ExecRequest
            {
                TerminalSize = new TerminalSize { Rows = 50, Columns = 100 },
            }
        );
        call.Requests.Send(new ExecRequest { InputEnded = true });
        exec.Write("file-1");
        exec.Write("warning", LogStream.Stderr);
        _world.Until(() => exec.Inputs.Count == 3 && call.Messages.Count == 4, "the input and output");
        Assert.Equal(["ls", "<100x50>", "<end>"], exec.Inputs);
        Assert.Equal(("file-1", "warning"), (call.Output, call.Messages[3].Response.ErrorOutput.ToStringUtf8()));

        exec.End(3);
        _world.Until(() => call.ExitCode == 3, "the exit code");
        Assert.False(call.Requests.IsOver, "the node must not end the call before the manager");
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

    // The node reads the end of the call only after the waiting input.
    [Fact]
    public void Exec_ClientDisconnectsWhileTheProgramDoesNotRead_EndsTheProgram()
    {
        (FakeExecCall call, FakeExec exec) = StartExec();
        exec.Reads = false;
        call.Requests.Send(new ExecRequest { Input = ByteString.CopyFromUtf8("1") });
        call.Requests.Send(new ExecRequest { Input = ByteString.CopyFromUtf8("2") });
        _world.For(TimeSpan.FromSeconds(30));
        Assert.False(exec.IsDisposed);

        call.IsLost = true;

        _world.Until(() => exec.IsDisposed, "the end of the program");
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

        _world.Until(() => call.Messages[^1].Rejection == "the engine stopped", "the reason");
    }

    [Theory]
    [InlineData("t2", "sh", "task t2 does not run on this node any longer")]
    [InlineData("t1", "missing", "command not found: missing")]
    public void Exec_CannotStart_ClientReceivesTheReason(string task, string command, string reason)
    {
        StartAgent();
        _world.Executor.World["t1"].ExecFailure = command == "sh" ? null : new TaskControllerException($"command not found: {command}");

        FakeExecCall call = Connect(task, command);

        _world.Until(() => call.Messages.Count == 2, "the response");
        Assert.Equal(reason, call.Messages[1].Rejection);
    }

    [Fact]
    public void Exec_ExecutorIsNotReadyAfterARestart_ClientReceivesTheReason()
    {
        StartAgent();
        FakeStream<NodeRequest> before = _manager.Requests!;
        var ready = new TaskCompletionSource();
        _world.Executor.ReconciliationReady = ready.Task;
        _world.Crash();
        _world.OtherStore = new InMemoryTaskStateStore();
        _manager.Assign(Samples.Put(Samples.Task("t1").WithStatus(new ClusterTaskStatus { State = TaskState.Running })));
        _world.Start();
        _world.Until(() => _manager.Requests != before && _world.Agent.TaskCounts.Count > 0, "the new stream of requests");

        FakeExecCall call = Connect("t1", "sh");

        _world.Until(() => call.Messages.Count == 2, "the response");
        Assert.StartsWith("task t1 is not ready yet", call.Messages[1].Rejection, StringComparison.Ordinal);

        ready.SetResult();
        _world.Until(() => _world.Executor.Calls.Count(static c => c == "create t1") == 2, "the new controller");
        FakeExecCall next = Connect("t1", "sh");
        _world.Until(() => next.Messages.Count == 2, "the start of the program");
        Assert.NotNull(next.Messages[1].Response.Started);
    }

    [Fact]
    public void Exec_MoreThanTheMaximum_IsRejected()
    {
        _world.Options.MaxExecs = 1;
        _ = StartExec();

        FakeExecCall second = Connect("t1", "sh");

        _world.Until(() => second.Messages.Count == 2, "the response");
        Assert.Contains("already runs 1 programs", second.Messages[1].Rejection, StringComparison.Ordinal);
    }

    [Fact]
    public void Exec_NotAllowedOnTheNode_IsRejected()
    {
        _world.Options.MaxExecs = 0;
        StartAgent();

        FakeExecCall call = Connect("t1", "sh");

        _world.Until(() => call.Messages.Count == 2, "the response");
        Assert.Contains("does not allow programs", call.Messages[1].Rejection, StringComparison.Ordinal);
    }

    private (FakeExecCall Call, FakeExec Exec) StartExec()
    {
        StartAgent();
        FakeExecCall call = Connect("t1", "sh");
        _world.Until(() => call.Messages.Count == 2, "the start of the program");
        return (call, _world.Executor.World["t1"].Execs[^1]);
    }

    private void StartAgent()
    {
        _world.Start();
        _world.UntilReported("t1", TaskState.Running);
        _world.Until(() => _manager.Requests is not null, "the stream of requests");
    }

    private FakeExecCall Connect(string task, string command)
    {
        int before = _manager.Execs.Count;
        _manager.Requests!.Send(new NodeRequest { ExecId = "e1" });
        _world.Until(() => _manager.Execs.Count > before && _manager.Execs[^1].Messages.Count == 1, "the node to connect");
        FakeExecCall call = _manager.Execs[^1];
        Assert.Equal("e1", call.Messages[0].ExecId);
        call.Requests.Send(
            new ExecRequest
            {
                Start = new ExecStart
                {
                    TaskId = task,
                    Command = { command },
                    TerminalSize = new TerminalSize { Rows = 24, Columns = 80 },
                },
            }
        );
        return call;
    }
}

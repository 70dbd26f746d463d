// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Manager.Tests.Dispatching;

/// <summary>
/// Runs a dispatcher machine against a <see cref="TestState"/>, committing its writes and recording its messages and closed streams.
/// </summary>
internal sealed class DispatcherHarness
{
    private readonly Queue<DispatcherOutput.Post> _posts = new();
    private long _lastStream;

    public DispatcherHarness(DispatcherOptions? options = null)
    {
        var ids = new SeededIdGenerator(new SeededRandom(8));
        Machine = new DispatcherMachine(options ?? new DispatcherOptions(), "manager", new SeededRandom(7), ids);
        State.Put(TestObjects.Cluster());
    }

    public TestState State { get; } = new();

    public DispatcherMachine Machine { get; }

    public DateTimeOffset Now
    {
        get => State.Now;
        private set => State.Now = value;
    }

    /// <summary>Whether the machine's writes are committed immediately. Set to false to delay them.</summary>
    public bool AutoCommit { get; set; } = true;

    /// <summary>Whether stream messages are read immediately.</summary>
    public bool AutoDrain { get; set; } = true;

    public List<(long Stream, SessionMessage Message)> Sessions { get; } = [];

    public List<(long Stream, AssignmentsMessage Message, IStoreReader View)> Assignments { get; } = [];

    /// <summary>The state that the machine has received.</summary>
    public StoreView View { get; private set; } = StoreView.Empty;

    public List<(long Stream, SwarmErrorCode Code, string Reason)> Closed { get; } = [];

    public Dictionary<long, SwarmException?> Responses { get; } = [];

    public List<DispatcherCommand> Posted { get; } = [];

    /// <summary>The requests to secret drivers.</summary>
    public List<DispatcherOutput.RequestSecret> SecretRequests { get; } = [];

    /// <summary>The outputs and messages for other managers.</summary>
    public List<MachineOutput> ToManagers { get; } = [];

    public int PostsHeld => _posts.Count;

    public void Lead()
    {
        State.TakeChanges();
        View = State.View;
        Machine.StartLeading(View, Now);
        ExecuteOutputs();
    }

    public long OpenSession(string node, string session = "", NodeDescription? description = null, string addr = "10.0.0.9")
    {
        long stream = ++_lastStream;
        Machine.OpenSession(stream, node, session, description, addr, Now);
        ExecuteOutputs();
        return stream;
    }

    public long OpenAssignments(string node, string session)
    {
        long stream = ++_lastStream;
        Machine.OpenAssignments(stream, node, session, Now);
        ExecuteOutputs();
        return stream;
    }

    /// <summary>Opens a session and returns its ID.</summary>
    public string Register(string node)
    {
        long stream = OpenSession(node);
        return Sessions.Last(sent => sent.Stream == stream).Message.SessionId;
    }

    public SwarmException? Report(long request, string node, string session, params (string Task, ClusterTaskStatus Status)[] statuses)
    {
        Machine.OnStatuses(
            request,
            node,
            session,
            [.. statuses.Select(s => new UpdateTaskStatusRequest.Types.TaskStatusUpdate { TaskId = s.Task, Status = s.Status })],
            Now
        );
        ExecuteOutputs();
        return Responses.GetValueOrDefault(request);
    }

    /// <summary>Responds to a secret driver request.</summary>
    public void Provide(DispatcherOutput.RequestSecret request, string data, string? error = null)
    {
        Machine.OnSecret(request.Request, ByteString.CopyFromUtf8(data), error, Now);
        ExecuteOutputs();
    }

    /// <summary>Delivers the pending state changes to the machine.</summary>
    public void Commit()
    {
        View = State.View;
        Machine.OnChanges(View, State.TakeChanges(), Now);
        ExecuteOutputs();
    }

    /// <summary>Delivers a diff against the last known state to the machine, as a runner does after missing changes.</summary>
    public void CatchUp()
    {
        StoreView known = View;
        State.TakeChanges();
        View = State.View;
        Machine.OnChanges(View, View.ChangesSince(known, Machine.Kinds), Now);
        ExecuteOutputs();
    }

    /// <summary>Advances time, firing timers in order.</summary>
    public void Advance(TimeSpan time)
    {
        DateTimeOffset until = Now + time;
        while (Machine.NextTimer is { } next && next <= until)
        {
            Now = next > Now ? next : Now;
            Machine.OnTimer(Now);
            ExecuteOutputs();
        }

        Now = until;
    }

    /// <summary>Advances time without running anything, then fires the overdue timers.</summary>
    public void Pause(TimeSpan time)
    {
        Now += time;
        Advance(TimeSpan.Zero);
    }

    public void Drain(long stream)
    {
        Machine.OnDrained(stream, Now);
        ExecuteOutputs();
    }

    public void CommitPost(SwarmException? error = null)
    {
        DispatcherOutput.Post post = _posts.Dequeue();
        if (error is null)
        {
            State.Apply(post.Command.Apply);
            View = State.View;
            Machine.OnChanges(View, State.TakeChanges(), Now);
        }

        Machine.OnPosted(post.Id, error, Now);
        ExecuteOutputs();
    }

    public void ExecuteOutputs()
    {
        for (IReadOnlyList<MachineOutput> outputs = Machine.Outputs.Take(); outputs.Count > 0; outputs = Machine.Outputs.Take())
        {
            foreach (MachineOutput output in outputs)
            {
                CarryOut(output);
            }
        }

        if (AutoCommit && _posts.Count > 0)
        {
            CommitPost();
        }
    }

    private void CarryOut(MachineOutput output)
    {
        switch (output)
        {
            case MachineOutput.Send<SessionMessage> send:
                Sessions.Add((send.Stream, send.Message));
                if (AutoDrain)
                {
                    Machine.OnDrained(send.Stream, Now);
                }

                break;
            case MachineOutput.Send<AssignmentsMessage> send:
                Assignments.Add((send.Stream, send.Message, View));
                if (AutoDrain)
                {
                    Machine.OnDrained(send.Stream, Now);
                }

                break;
            case MachineOutput.CloseStream close:
                Closed.Add((close.Stream, close.Reason!.Code, close.Reason.Message));
                Machine.OnStreamClosed(close.Stream, Now);
                break;
            case DispatcherOutput.Post post:
                Posted.Add(post.Command);
                _posts.Enqueue(post);
                break;
            case DispatcherOutput.RequestSecret request:
                SecretRequests.Add(request);
                break;
            case DispatcherOutput.ExpectLeader:
                Machine.ExpectLeader(Now);
                break;
            case DispatcherOutput.Report or DispatcherOutput.CloseLink or DispatcherOutput.CheckManager or MachineOutput.Send:
                ToManagers.Add(output);
                break;
            case MachineOutput.Respond answer:
                Responses.Add(answer.Request, answer.Error);
                break;
        }
    }
}

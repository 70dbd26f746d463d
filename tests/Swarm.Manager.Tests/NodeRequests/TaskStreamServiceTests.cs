// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Requests;

public sealed class TaskStreamServiceTests
{
    private readonly ManagerWorld _world = new();
    private readonly FakeNode _node;
    private readonly ClusterTask _task;

    public TaskStreamServiceTests()
    {
        _node = _world.JoinedNode();
        _world.Until(() => _node.LastSession is not null);
        Service service = _world.CreateService("web", 1);
        _world.Until(() => _world.Running(service.Id).Count == 1);
        _task = _world.Running(service.Id)[0];
    }

    public static TheoryData<ExecStart, string> InvalidRequests =>
        new()
        {
            {
                new ExecStart { TaskId = "t1" },
                "specify a program"
            },
            {
                new ExecStart { TaskId = "t1", Command = { "" } },
                "specify a program"
            },
            {
                new ExecStart { TaskId = "t1", Command = { "sh", "a\0b" } },
                "NUL character"
            },
            {
                new ExecStart
                {
                    TaskId = "t1",
                    Command = { "sh" },
                    Env = { "A" },
                },
                "NAME=VALUE"
            },
            {
                new ExecStart { TaskId = "t1", Command = { "sh", new string('x', 300_000) } },
                "the maximum is 256 KiB"
            },
            {
                new ExecStart
                {
                    TaskId = "t1",
                    Command = { "sh" },
                    TerminalSize = new TerminalSize { Rows = 70_000 },
                },
                "at most 65535"
            },
        };

    [Theory]
    [MemberData(nameof(InvalidRequests))]
    public void Check_InvalidRequest_IsRejected(ExecStart start, string text)
    {
        var e = Assert.Throws<SwarmException>(() => TaskRequestRules.Check(new TaskRequest { TaskId = "t1", Exec = start }));

        Assert.Equal(SwarmErrorCode.InvalidArgument, e.Code);
        Assert.Contains(text, e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void CheckNode_DockerOrSwarmKitWorker_IsRejectedForGood()
    {
        var description = new NodeDescription { Hostname = "one", Engine = new EngineDescription() };

        var e = Assert.Throws<SwarmException>(() => TaskStreamService.CheckNode("n1", description));

        Assert.Equal(SwarmErrorCode.FailedPrecondition, e.Code);
        Assert.Contains("node one (n1) does not support this", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Open_InvalidOperation_IsRejected()
    {
        TaskRequest[] requests =
        [
            new() { TaskId = _task.Id },
            new() { TaskId = _task.Id, Download = "/app/../etc" },
            new() { TaskId = _task.Id, Connect = 65_536 },
            new() { TaskId = _task.Id, CancelCommand = new string('x', 257) },
            new()
            {
                TaskId = _task.Id,
                StartCommand = new CommandStart { Id = "no-program" },
            },
        ];

        Assert.All(requests, request => Assert.Equal(SwarmErrorCode.InvalidArgument, Fails(request).Code));
    }

    // Otherwise, access to one task would let a client replace its node's images, delete volumes and measure other tasks.
    [Fact]
    public void Open_OperationOnTheNode_IsRejected()
    {
        TaskRequest[] requests =
        [
            new()
            {
                TaskId = _task.Id,
                Images = new NodeImagesRequest { Load = true },
            },
            new() { TaskId = _task.Id, MeasureUsage = new() },
        ];

        Assert.All(requests, request => Assert.Equal(SwarmErrorCode.InvalidArgument, Fails(request).Code));
    }

    [Fact]
    public void Open_UnknownTask_IsGone() => Assert.Equal(TaskChannel.TaskGoneReason, Fails(new() { TaskId = "x", Start = true }).Reason);

    [Fact]
    public void Open_NodeRejects_ReturnsItsError()
    {
        Serve(_node, static channel => channel.Complete(new SwarmException(SwarmErrorCode.AlreadyExists, "taken") { Reason = "why" }));

        SwarmException e = Fails(Request());

        Assert.Equal((SwarmErrorCode.AlreadyExists, "taken", "why"), (e.Code, e.Message, e.Reason));
    }

    [Fact]
    public void Open_NodeDisconnects_IsUnavailable()
    {
        Serve(_node, static channel => channel.Abort());

        SwarmException e = Fails(Request());

        Assert.Equal(SwarmErrorCode.Unavailable, e.Code);
        Assert.Contains("connection to the node", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Serve_ByAnotherNode_DoesNotReceiveTheRequest()
    {
        FakeNode other = _world.JoinedNode();
        TaskChannel client = _world.Ask(() => TaskChannel.OpenAsync(_world.Local.Invoker, Request(), _world.Mailbox.Time, default));

        Assert.Throws<SwarmException>(() => _world.Do(other.Mailbox, async () =>
            {
                await Task.Delay(TimeSpan.FromSeconds(1), other.Mailbox.Time, CancellationToken.None);
                await using IRpcConnection connection = other.Connect();
                await TaskChannel.AcceptAsync(connection.Invoker, other.Mailbox.Time, default);
            }));

        Serve(_node, static channel => channel.Complete(null));
        Assert.Null(_world.Ask(() => client.ReadAsync(default)));
    }

    // Otherwise, anyone who controls a worker could read the secrets of tasks on other nodes.
    [Theory]
    [InlineData("")]
    [InlineData(WorkerClients.Full)]
    public void Open_ServiceTaskFromAWorker_IsAlwaysRejected(string workerClients)
    {
        Cluster cluster = _world.State.All<Cluster>().Single();
        ClusterSpec spec = cluster.Spec.Clone();
        spec.Annotations.Labels[WorkerClients.Label] = workerClients;
        _world.Ask(async () =>
            await _world.Control.UpdateClusterAsync(
                new UpdateClusterRequest
                {
                    ClusterId = cluster.Id,
                    ClusterVersion = cluster.Meta.Version,
                    Spec = spec,
                }
            )
        );

        var e = Assert.Throws<SwarmException>(() => _world.Do(_node.Mailbox, async () =>
            {
                await using IRpcConnection connection = _node.Connect();
                await using TaskChannel channel = await TaskChannel.OpenAsync(connection.Invoker, Request(), _node.Mailbox.Time, default);
                await channel.ReadAsync(default);
            }));

        Assert.Equal(SwarmErrorCode.PermissionDenied, e.Code);
        Assert.Contains(workerClients.Length == 0 ? "--worker-clients" : "swarmctl client create", e.Message, StringComparison.Ordinal);
    }

    // Accepts one operation, as an agent does.
    internal static void Serve(FakeNode node, Action<TaskChannel> serve) =>
        node.Mailbox.Post(async () =>
        {
            await using IRpcConnection connection = node.Connect();
            using AsyncServerStreamingCall<TaskDial> dials = new TaskStreams.TaskStreamsClient(connection.Invoker).Listen(new());
            do
            {
                Assert.True(await dials.ResponseStream.MoveNext(default));
            } while (dials.ResponseStream.Current.Count == 0);

            TaskChannel channel = await TaskChannel.AcceptAsync(connection.Invoker, node.Mailbox.Time, default);
            serve(channel);
            await channel.Closed;
        });

    private TaskRequest Request() => new() { TaskId = _task.Id, Start = true };

    private SwarmException Fails(TaskRequest request) => Assert.Throws<SwarmException>(() => _world.Do(_world.Mailbox, async () =>
            {
                await using TaskChannel channel = await TaskChannel.OpenAsync(_world.Local.Invoker, request, _world.Mailbox.Time, default);
                await channel.ReadAsync(default);
            }));
}

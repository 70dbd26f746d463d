// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Manager.Tests.EndToEnd;
using Swarm.Rpc;

namespace Swarm.Manager.Tests.Requests;

public sealed class ExecServiceTests
{
    private readonly ManagerWorld _world = new();
    private readonly FakeNode _node;
    private readonly ClusterTask _task;

    public ExecServiceTests()
    {
        _node = _world.JoinedNode();
        _world.Until(() => _node.LastSession is not null);
        Service service = _world.CreateService("web", 1);
        _world.Until(() => _world.Running(service.Id).Count == 1);
        _task = _world.Running(service.Id)[0];
    }

    [Fact]
    public void Start_NodeResponds_CopiesBothDirectionsAndTheExitCode()
    {
        _node.Mailbox.Post(() =>
            ServeAsync(async call =>
            {
                string input = "";
                await RespondAsync(call, new ExecResponse { Started = new ExecStarted() });
                while (await call.ResponseStream.MoveNext(default) && call.ResponseStream.Current is { InputEnded: false } request)
                {
                    input += request.Input.ToStringUtf8();
                }

                await RespondAsync(call, new ExecResponse { Output = ByteString.CopyFromUtf8(input.ToUpperInvariant()) });
                await RespondAsync(call, new ExecResponse { ExitCode = 4 });
            })
        );

        List<ExecResponse> responses = Run(
            new ExecRequest { Input = ByteString.CopyFromUtf8("a") },
            new ExecRequest { Input = ByteString.CopyFromUtf8("b") }
        );

        Assert.Equal(3, responses.Count);
        Assert.Equal(("AB", 4), (responses[1].Output.ToStringUtf8(), responses[2].ExitCode));
    }

    [Fact]
    public void Start_NodeRejects_ReturnsTheReason()
    {
        _node.Mailbox.Post(() =>
            ServeAsync(static call => call.RequestStream.WriteAsync(new ServeExecRequest { Rejection = "command not found: sh" }))
        );

        var e = Assert.Throws<RpcException>(() => Run());

        Assert.Equal((StatusCode.FailedPrecondition, "command not found: sh"), (e.StatusCode, e.Status.Detail));
    }

    [Fact]
    public void Start_NodeDisconnects_ReturnsTheReason()
    {
        _node.Mailbox.Post(() =>
            ServeAsync(async call =>
            {
                await RespondAsync(call, new ExecResponse { Started = new ExecStarted() });
                await call.RequestStream.CompleteAsync();
            })
        );

        var e = Assert.Throws<RpcException>(() => Run());

        Assert.Equal(StatusCode.Unavailable, e.StatusCode);
        Assert.Contains("connection to the node", e.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void Start_ClientDisconnects_EndsTheCallOfTheNode()
    {
        bool ended = false;
        _node.Mailbox.Post(() =>
            ServeAsync(async call =>
            {
                await RespondAsync(call, new ExecResponse { Started = new ExecStarted() });
                ended = !await call.ResponseStream.MoveNext(default);
            })
        );
        _world.Do(_world.Mailbox, async () =>
        {
            using AsyncDuplexStreamingCall<ExecRequest, ExecResponse> call = new Exec.ExecClient(_world.Local.Invoker).Start();
            await call.RequestStream.WriteAsync(Request());
            Assert.True(await call.ResponseStream.MoveNext(default));
        });

        _world.Until(() => ended);
    }

    // Somebody who controls a worker could otherwise read the secrets of tasks on other nodes.
    [Theory]
    [InlineData("")]
    [InlineData(WorkerClients.Full)]
    public void Start_ByAWorker_IsAlwaysRejected(string workerClients)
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

        var e = Assert.Throws<RpcException>(() => _world.Do(_node.Mailbox, async () =>
            {
                await using IRpcConnection connection = _node.Connect();
                using AsyncDuplexStreamingCall<ExecRequest, ExecResponse> call = new Exec.ExecClient(connection.Invoker).Start();
                await call.ResponseStream.MoveNext(default);
            }));

        Assert.Equal(StatusCode.PermissionDenied, e.StatusCode);
        Assert.Contains("swarmctl client create", e.Status.Detail, StringComparison.Ordinal);
    }

    private static Task RespondAsync(AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest> call, ExecResponse response) =>
        call.RequestStream.WriteAsync(new ServeExecRequest { Response = response });

    private ExecRequest Request() =>
        new()
        {
            Start = new ExecStart { TaskId = _task.Id, Command = { "sh" } },
        };

    // Runs a program for a client on the manager. The end of the requests is the end of the input.
    private List<ExecResponse> Run(params ExecRequest[] input) =>
        _world.Ask(async () =>
        {
            var responses = new List<ExecResponse>();
            using AsyncDuplexStreamingCall<ExecRequest, ExecResponse> call = new Exec.ExecClient(_world.Local.Invoker).Start();
            foreach (ExecRequest request in input.Prepend(Request()))
            {
                await call.RequestStream.WriteAsync(request);
            }

            await call.RequestStream.CompleteAsync();
            while (await call.ResponseStream.MoveNext(default))
            {
                responses.Add(call.ResponseStream.Current);
            }

            return responses;
        });

    // Receives one request as a node does, and connects its program.
    private async Task ServeAsync(Func<AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest>, Task> serve)
    {
        await using IRpcConnection connection = _node.Connect();
        var client = new NodeRequests.NodeRequestsClient(connection.Invoker);
        using AsyncServerStreamingCall<NodeRequest> requests = client.Follow(new FollowNodeRequestsRequest());
        Assert.True(await requests.ResponseStream.MoveNext(default));
        using AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest> call = client.ServeExec();
        await call.RequestStream.WriteAsync(new ServeExecRequest { ExecId = requests.ResponseStream.Current.ExecId });
        Assert.True(await call.ResponseStream.MoveNext(default));
        Assert.Equal(_task.Id, call.ResponseStream.Current.Start.TaskId);
        await serve(call);
        while (await call.ResponseStream.MoveNext(default))
        {
            // The manager ends the call.
        }
    }
}

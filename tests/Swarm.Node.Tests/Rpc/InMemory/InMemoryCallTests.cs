// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Rpc.Internal;
using static Swarm.Rpc.Tests.TestCalls;

namespace Swarm.Rpc.Tests;

/// <summary>Tests the four kinds of calls in a simulated network, and their limits.</summary>
public sealed class InMemoryCallTests
{
    [Fact]
    public void Unary_Call_AnswersWithHeadersAndTrailers()
    {
        var net = new TestNetwork();
        net.Listen();
        IRpcConnection connection = net.Connect();
        (string answer, string? header, string? trailer) = Done(
            net.Run(async () =>
            {
                using AsyncUnaryCall<string> call = connection.Invoker.AsyncUnaryCall(
                    TestNetwork.Unary,
                    null,
                    new CallOptions([new Metadata.Entry("question", "42")]),
                    "headers"
                );
                Metadata headers = await call.ResponseHeadersAsync;
                string response = await call.ResponseAsync;
                return (response, headers.GetValue("answer"), call.GetTrailers().GetValue("seen"));
            })
        );
        Assert.Equal(("headers!", "42", "yes"), (answer, header, trailer));
        Assert.Equal(["headers from Manager m2 False"], net.Seen);
    }

    [Fact]
    public void Unary_ServiceRejects_KeepsCodeTextAndTrailers()
    {
        var net = new TestNetwork();
        net.Listen();
        RpcException e = Failed(net.Run(() => Call(net.Connect(), "refuse")));
        Assert.Equal(StatusCode.FailedPrecondition, e.StatusCode);
        Assert.Equal("yes", e.Trailers.GetValue("seen"));
        SwarmException error = RpcErrors.ToSwarmException(e);
        Assert.Equal((SwarmErrorCode.OutOfSequence, "update out of sequence"), (error.Code, error.Message));

        e = Failed(net.Run(() => Call(net.Connect(), "defect")));
        Assert.Equal(StatusCode.Internal, e.StatusCode);
        Assert.DoesNotContain("secret detail", e.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public void ClientStream_Messages_ArriveInOrder()
    {
        var net = new TestNetwork();
        net.Listen();
        string answer = Done(
            net.Run(async () =>
            {
                using var call = net.Connect().Invoker.AsyncClientStreamingCall(TestNetwork.Client, null, default);
                for (int i = 0; i < 100; i++)
                {
                    await call.RequestStream.WriteAsync($"{i}");
                }

                await call.RequestStream.CompleteAsync();
                return await call.ResponseAsync;
            })
        );
        Assert.Equal(string.Join(',', Enumerable.Range(0, 100)), answer);
    }

    [Fact]
    public void ServerStream_SlowReader_HoldsTheWriterAtTheWindow()
    {
        var net = new TestNetwork(set: o => o.WindowMessages = 4);
        net.Listen();
        AsyncServerStreamingCall<string> call = null!;
        Done(
            net.Run(() =>
            {
                call = net.Connect().Invoker.AsyncServerStreamingCall(TestNetwork.Server, null, default, "10");
                return Task.FromResult(0);
            })
        );
        Assert.Equal(4, net.Seen.Count);
        Assert.True(Done(net.Run(() => call.ResponseStream.MoveNext(default))));
        Assert.Equal(5, net.Seen.Count);
        int read = Done(
            net.Run(async () =>
            {
                int count = 1;
                while (await call.ResponseStream.MoveNext(default))
                {
                    Assert.Equal($"{count++}", call.ResponseStream.Current);
                }

                return count;
            })
        );
        Assert.Equal(10, read);
        Assert.Equal(StatusCode.OK, call.GetStatus().StatusCode);
    }

    [Fact]
    public void Duplex_TurnByTurn_Works()
    {
        var net = new TestNetwork();
        net.Listen();
        string all = Done(
            net.Run(async () =>
            {
                using var call = net.Connect().Invoker.AsyncDuplexStreamingCall(TestNetwork.Duplex, null, default);
                string text = "";
                foreach (string word in new[] { "a", "b", "c" })
                {
                    await call.RequestStream.WriteAsync(word);
                    Assert.True(await call.ResponseStream.MoveNext(default));
                    text += call.ResponseStream.Current;
                }

                await call.RequestStream.CompleteAsync();
                Assert.False(await call.ResponseStream.MoveNext(default));
                return text;
            })
        );
        Assert.Equal("ABC", all);
    }

    [Fact]
    public void Calls_BeyondTheBound_AreRejected()
    {
        var net = new TestNetwork(set: o => o.MaxCallsPerConnection = 2);
        net.Listen();
        IRpcConnection connection = net.Connect();
        Task<string> first = net.Run(() => Call(connection, "wait"));
        Task<string> second = net.Run(() => Call(connection, "wait"));
        Assert.Equal(LoadShedding.Reason, RpcErrors.ToSwarmException(Failed(net.Run(() => Call(connection, "x")))).Reason);
        net.Gate.SetResult();
        net.Drain();
        Assert.Equal(["wait!", "wait!"], [Done(first), Done(second)]);
        Assert.Equal("x!", Done(net.Run(() => Call(connection, "x"))));
    }

    [Fact]
    public void Message_TooLarge_IsRejectedBeforeItIsSent()
    {
        var net = new TestNetwork(set: o => o.MaxMessageSize = o.MaxResponseSize = 1024);
        net.Listen();
        Assert.Equal(StatusCode.ResourceExhausted, Failed(net.Run(() => Call(net.Connect(), new string('x', 1025)))).StatusCode);
        Assert.Equal(StatusCode.ResourceExhausted, Failed(net.Run(() => Call(net.Connect(), new string('x', 1024)))).StatusCode);
        Assert.Single(net.Seen);
    }

    [Fact]
    public void Method_NotServed_IsUnimplemented()
    {
        var net = new TestNetwork();
        net.Listen();
        var other = new Method<string, string>(
            MethodType.Unary,
            "Test",
            "Nothing",
            TestNetwork.Unary.RequestMarshaller,
            TestNetwork.Unary.ResponseMarshaller
        );
        Assert.Equal(
            StatusCode.Unimplemented,
            Failed(net.Run(async () => await net.Connect().Invoker.AsyncUnaryCall(other, null, default, "x"))).StatusCode
        );
    }

    [Fact]
    public void BlockingCall_InAMailbox_IsRejected()
    {
        var net = new TestNetwork();
        net.Listen();
        Task<string> call = net.Run(() => Task.FromResult(net.Connect().Invoker.BlockingUnaryCall(TestNetwork.Unary, null, default, "x")));
        Assert.IsType<InvalidOperationException>(call.Exception!.InnerException);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc.Internal;
using static Swarm.Rpc.Tests.TestCalls;

namespace Swarm.Rpc.Tests;

/// <summary>Tests call cancellation and deadlines in a simulated network.</summary>
public sealed class InMemoryCancellationTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Cancel_OpenCall_EndsBothSides(bool byToken)
    {
        var net = new TestNetwork();
        net.Listen();
        using var cancel = new CancellationTokenSource();
        AsyncUnaryCall<string> call = null!;
        Task<string> answer = net.Run(() =>
        {
            call = net.Connect().Invoker.AsyncUnaryCall(TestNetwork.Unary, null, new CallOptions(cancellationToken: cancel.Token), "wait");
            return call.ResponseAsync;
        });
        Assert.False(answer.IsCompleted);
        if (byToken)
        {
            cancel.Cancel();
        }
        else
        {
            call.Dispose();
        }

        net.Drain();
        Assert.Equal(StatusCode.Cancelled, Failed(answer).StatusCode);
        Assert.Equal(["wait from Manager m2 False", "cancelled"], net.Seen);
    }

    [Fact]
    public void Cancel_BeforeTheCall_NeverReachesTheService()
    {
        var net = new TestNetwork();
        net.Listen();
        Assert.Equal(
            StatusCode.Cancelled,
            Failed(net.Run(() => Call(net.Connect(), "x", new CallOptions(cancellationToken: new CancellationToken(true))))).StatusCode
        );
        Assert.Empty(net.Seen);
    }

    [Fact]
    public void Cancel_Stream_EndsTheServicesReader()
    {
        var net = new TestNetwork();
        net.Listen();
        AsyncDuplexStreamingCall<string, string> call = null!;
        Done(
            net.Run(async () =>
            {
                call = net.Connect().Invoker.AsyncDuplexStreamingCall(TestNetwork.Duplex, null, default);
                await call.RequestStream.WriteAsync("a");
                return await call.ResponseStream.MoveNext(default);
            })
        );
        call.Dispose();
        net.Drain();
        Assert.Equal(["cancelled", "reader ended"], net.Seen);
        Assert.Equal(StatusCode.Cancelled, Failed(net.Run(() => call.ResponseStream.MoveNext(default))).StatusCode);
    }

    [Fact]
    public void Deadline_Passes_EndsTheCallAndTellsTheService()
    {
        var net = new TestNetwork();
        net.Listen();
        Task<string> answer = net.Run(() =>
            Call(net.Connect(), "wait", new CallOptions(deadline: net.Clock.GetUtcNow().UtcDateTime + (5 * Second)))
        );
        net.Advance(4 * Second);
        Assert.False(answer.IsCompleted);
        net.Advance(Second);
        Assert.Equal(StatusCode.DeadlineExceeded, Failed(answer).StatusCode);
        Assert.Contains("cancelled", net.Seen);
    }

    [Fact]
    public void Deadline_ServerOutOfReach_StillEndsBothSides()
    {
        var policy = new TestPolicy();
        var net = new TestNetwork(policy);
        net.Listen();
        IRpcConnection connection = net.Connect();
        Done(net.Run(() => Call(connection, "first")));
        Task<string> answer = net.Run(() =>
            Call(connection, "wait", new CallOptions(deadline: net.Clock.GetUtcNow().UtcDateTime + (5 * Second)))
        );
        policy.Decision = (_, _) => LinkDecision.Drop();
        net.Advance(5 * Second);
        Assert.Equal(StatusCode.DeadlineExceeded, Failed(answer).StatusCode);
        Assert.Contains("cancelled", net.Seen);
    }
}

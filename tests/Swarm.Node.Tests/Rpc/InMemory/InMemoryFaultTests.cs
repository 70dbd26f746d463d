// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Rpc.Internal;
using static Swarm.Rpc.Tests.TestCalls;

namespace Swarm.Rpc.Tests;

/// <summary>Tests calls in a simulated network with delays, lost connections and crashed hosts.</summary>
public sealed class InMemoryFaultTests
{
    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    [Fact]
    public void Policy_Delay_IsTimeOnTheWire()
    {
        var policy = new TestPolicy { Decision = (_, _) => LinkDecision.Deliver(TimeSpan.FromMilliseconds(10)) };
        var net = new TestNetwork(policy);
        net.Listen();
        Task<string> answer = net.Run(() => Call(net.Connect(), "x"));
        int steps = 0;
        for (; !answer.IsCompleted; steps++)
        {
            net.Advance(TimeSpan.FromMilliseconds(10));
        }

        // The steps are: connect, accept, request, response.
        Assert.Equal(4, steps);
        Assert.Equal("x!", Done(answer));
    }

    [Fact]
    public void Policy_ShrinkingDelays_DoNotReorderAStream()
    {
        int left = 50;
        var policy = new TestPolicy { Decision = (_, _) => LinkDecision.Deliver(TimeSpan.FromMilliseconds(Math.Max(0, left--))) };
        var net = new TestNetwork(policy);
        net.Listen();
        Task<string> answer = net.Run(async () =>
        {
            using var call = net.Connect().Invoker.AsyncClientStreamingCall(TestNetwork.Client, null, default);
            for (int i = 0; i < 30; i++)
            {
                await call.RequestStream.WriteAsync($"{i}");
            }

            await call.RequestStream.CompleteAsync();
            return await call.ResponseAsync;
        });
        for (int i = 0; i < 100 && !answer.IsCompleted; i++)
        {
            net.Advance(TimeSpan.FromMilliseconds(10));
        }

        Assert.Equal(string.Join(',', Enumerable.Range(0, 30)), Done(answer));
    }

    [Fact]
    public void Policy_Drop_BreaksTheConnectionAfterTheLossTimeout()
    {
        var policy = new TestPolicy();
        var net = new TestNetwork(policy);
        net.Listen();
        IRpcConnection connection = net.Connect();
        Task<string> open = net.Run(() => Call(connection, "wait"));
        policy.Decision = (from, _) => from == "client" ? LinkDecision.Drop() : LinkDecision.Deliver();
        Task<string> lost = net.Run(() => Call(connection, "lost"));
        net.Advance(19 * Second);
        Assert.False(open.IsCompleted || lost.IsCompleted);
        net.Advance(Second);
        Assert.Equal(StatusCode.Unavailable, Failed(open).StatusCode);
        Assert.Equal(StatusCode.Unavailable, Failed(lost).StatusCode);
        Assert.Contains("cancelled", net.Seen);
        Assert.DoesNotContain(net.Seen, s => s.StartsWith("lost", StringComparison.Ordinal));

        policy.Decision = null;
        Assert.Equal("again!", Done(net.Run(() => Call(connection, "again"))));
    }

    [Fact]
    public void Policy_Reset_FailsOpenCallsAtOnce()
    {
        var policy = new TestPolicy();
        var net = new TestNetwork(policy);
        net.Listen();
        IRpcConnection connection = net.Connect();
        Task<string> open = net.Run(() => Call(connection, "wait"));
        policy.Decision = (_, _) => LinkDecision.Reset();
        Assert.Equal(StatusCode.Unavailable, Failed(net.Run(() => Call(connection, "x"))).StatusCode);
        Assert.Equal(StatusCode.Unavailable, Failed(open).StatusCode);
    }

    [Fact]
    public void Break_BetweenHosts_FailsOpenCallsAndTheNextCallReconnects()
    {
        var net = new TestNetwork();
        net.Listen();
        IRpcConnection connection = net.Connect();
        Task<string> open = net.Run(() => Call(connection, "wait"));
        net.Network.Break("client", "server");
        net.Drain();
        Assert.Equal(StatusCode.Unavailable, Failed(open).StatusCode);
        Assert.Equal("x!", Done(net.Run(() => Call(connection, "x"))));
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 20)]
    public void Crash_Server_CallersFindOut(bool silently, int seconds)
    {
        var net = new TestNetwork();
        net.Listen();
        IRpcConnection connection = net.Connect();
        Task<string> open = net.Run(() => Call(connection, "wait"));
        net.Network.Crash("server", silently);
        net.Drain();
        Assert.Equal(!silently, open.IsCompleted);
        net.Advance(seconds * Second);
        Assert.Equal(StatusCode.Unavailable, Failed(open).StatusCode);
        Assert.DoesNotContain("cancelled", net.Seen);
        Assert.Equal(StatusCode.Unavailable, Failed(net.Run(() => Call(connection, "x"))).StatusCode);
        net.Listen();
        Assert.Equal("x!", Done(net.Run(() => Call(connection, "x"))));
    }

    [Fact]
    public void Crash_Client_IsNotNotified()
    {
        var net = new TestNetwork();
        net.Listen();
        Task<string> open = net.Run(() => Call(net.Connect(), "wait"));
        net.Network.Crash("client");
        net.Drain();
        Assert.False(open.IsCompleted);
        Assert.Contains("cancelled", net.Seen);
    }
}

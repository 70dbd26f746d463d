// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;

namespace Swarm.Manager.Tests.Forwarding;

public sealed class SubscriptionRelayTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Leader_Changes_TheOpenSubscriptionsAreClosedAndTheStreamStays(bool crashes)
    {
        var world = new ForwardingWorld(bind: static number => LogBroker.BindService(new Broker(number)));
        world.Lead(1);
        using AsyncServerStreamingCall<SubscriptionMessage> call = new LogBroker.LogBrokerClient(world.Client(0)).ListenSubscriptions(
            new()
        );
        string Read(int count) =>
            string.Join(
                ", ",
                Enumerable
                    .Range(0, count)
                    .Select(_ =>
                    {
                        Assert.True(world.Get(() => call.ResponseStream.MoveNext(default)));
                        return $"{(call.ResponseStream.Current.Close ? "close" : "open")} {call.ResponseStream.Current.Id}";
                    })
            );
        Assert.Equal("open a1, open b1, open c1, close b1", Read(4));

        if (crashes)
        {
            world.Crash(1);
            world.Loop.RunFor(TimeSpan.FromSeconds(3));
        }

        // The node's manager becomes the leader, then a follower again.
        world.Lead(0, term: 2);
        Assert.Equal("close a1, close c1, open a0, open b0, open c0, close b0", Read(6));
        world.Lead(2, term: 3);
        Assert.Equal("close a0, close c0, open a2", Read(3));
    }

    private sealed class Broker(int number) : LogBroker.LogBrokerBase
    {
        public override async Task ListenSubscriptions(
            ListenSubscriptionsRequest request,
            IServerStreamWriter<SubscriptionMessage> responseStream,
            ServerCallContext context
        )
        {
            foreach (char name in "abc")
            {
                await responseStream.WriteAsync(new SubscriptionMessage { Id = $"{name}{number}" });
            }

            await responseStream.WriteAsync(new SubscriptionMessage { Id = $"b{number}", Close = true });
            await new TaskCompletionSource().Task.WaitAsync(context.CancellationToken);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;

namespace Swarm.Manager.Tests.Forwarding;

public sealed class ForwardedStreamTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void ServerStream_ComesInOrder_WithHeadersAndTrailers(int to)
    {
        ForwardingWorld world = Led();
        using AsyncServerStreamingCall<string> call = world.Client(to).AsyncServerStreamingCall(TalkService.Tell, null, default, "200");
        Assert.Equal(Enumerable.Range(0, 200).Select(static i => $"1:{i}"), world.Get(() => AllAsync(call.ResponseStream)));
        Assert.Equal("1", world.Get(() => call.ResponseHeadersAsync).GetValue("before"));
        Assert.Equal("1", call.GetTrailers().GetValue("after"));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void ClientStream_IsGathered(int to)
    {
        ForwardingWorld world = Led();
        Assert.Equal("1:a,b,c", world.Get(() => GatherAsync(world.Client(to), "a", "b", "c")));
        Assert.Equal("1:", world.Get(() => GatherAsync(world.Client(to))));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Duplex_GoesBothWays_MessageByMessage(int to)
    {
        ForwardingWorld world = Led();
        using AsyncDuplexStreamingCall<string, string> call = world.Client(to).AsyncDuplexStreamingCall(TalkService.Chat, null, default);
        for (int i = 0; i < 100; i++)
        {
            Assert.Equal(
                $"1:{i}",
                world.Get(async () =>
                {
                    await call.RequestStream.WriteAsync($"{i}");
                    Assert.True(await call.ResponseStream.MoveNext(default));
                    return call.ResponseStream.Current;
                })
            );
        }

        Assert.Empty(
            world.Get(async () =>
            {
                await call.RequestStream.CompleteAsync();
                return await AllAsync(call.ResponseStream);
            })
        );
        Assert.Equal(StatusCode.OK, call.GetStatus().StatusCode);
        Assert.Equal(0, world.Managers[1].Service.Open);
    }

    [Fact]
    public void OriginReadsNothing_TheLeaderStopsWriting()
    {
        ForwardingWorld world = Led();
        using AsyncServerStreamingCall<string> call = world.Client(0).AsyncServerStreamingCall(TalkService.Tell, null, default, "100000");
        world.Loop.RunFor(TimeSpan.FromSeconds(5));
        int written = world.Managers[1].Service.Written;
        Assert.InRange(written, 32, 70);
        world.Loop.RunFor(TimeSpan.FromSeconds(60));
        Assert.Equal(written, world.Managers[1].Service.Written);
    }

    [Fact]
    public void CallerCancels_TheLeaderIsNotified()
    {
        ForwardingWorld world = Led();
        AsyncServerStreamingCall<string> call = world.Client(0).AsyncServerStreamingCall(TalkService.Tell, null, default, "1");
        Assert.True(world.Get(() => call.ResponseStream.MoveNext(default)));
        Assert.Equal(1, world.Managers[1].Service.Open);
        call.Dispose();
        world.Until(() => world.Managers[1].Service.Open == 0);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void AnotherLeads_OpenStreamsEndWithUnavailable_OnFollowerAndFormerLeader(int to)
    {
        ForwardingWorld world = Led();
        CallInvoker client = world.Client(to);
        using AsyncServerStreamingCall<string> tell = client.AsyncServerStreamingCall(TalkService.Tell, null, default, "1");
        using AsyncDuplexStreamingCall<string, string> chat = client.AsyncDuplexStreamingCall(TalkService.Chat, null, default);
        using AsyncClientStreamingCall<string, string> gather = client.AsyncClientStreamingCall(TalkService.Gather, null, default);
        world.Get(async () =>
        {
            Assert.True(await tell.ResponseStream.MoveNext(default));
            await chat.RequestStream.WriteAsync("a");
            await gather.RequestStream.WriteAsync("a");
            return await chat.ResponseStream.MoveNext(default);
        });
        world.Until(() => world.Managers[1].Service.Open == 3);

        DateTimeOffset began = world.Loop.Now;
        world.Lead(2, 2);
        StatusCode[] ends = world.Get(async () =>
            new[]
            {
                (await Assert.ThrowsAsync<RpcException>(() => tell.ResponseStream.MoveNext(default))).StatusCode,
                (await Assert.ThrowsAsync<RpcException>(() => chat.ResponseStream.MoveNext(default))).StatusCode,
                (await Assert.ThrowsAsync<RpcException>(() => gather.ResponseAsync)).StatusCode,
            }
        );
        Assert.All(ends, static end => Assert.Equal(StatusCode.Unavailable, end));
        Assert.True(world.Loop.Now - began < TimeSpan.FromMilliseconds(100));
        world.Until(() => world.Managers[1].Service.Open == 0);
        Assert.Equal("2:z", world.Get(() => GatherAsync(client, "z")));
    }

    [Fact]
    public void LeaderIsNotKnownForAMoment_StreamsToItGoOn()
    {
        ForwardingWorld world = Led();
        using AsyncDuplexStreamingCall<string, string> chat = world.Client(0).AsyncDuplexStreamingCall(TalkService.Chat, null, default);
        Assert.Equal("1:a", world.Get(() => AskAsync(chat, "a")));
        world.Managers[0].Directory.Set(default);
        world.Loop.RunFor(TimeSpan.FromSeconds(5));
        Assert.Equal("1:b", world.Get(() => AskAsync(chat, "b")));
        world.Managers[0].Directory.Set(ForwardingWorld.Peer(1));
        Assert.Equal("1:c", world.Get(() => AskAsync(chat, "c")));
    }

    [Fact]
    public void LeaderDies_OpenStreamsEndWithUnavailable_AndAreNotOpenedAgain()
    {
        ForwardingWorld world = Led();
        using AsyncServerStreamingCall<string> tell = world.Client(0).AsyncServerStreamingCall(TalkService.Tell, null, default, "1");
        Assert.True(world.Get(() => tell.ResponseStream.MoveNext(default)));
        world.Crash(1);
        Assert.Equal(
            StatusCode.Unavailable,
            world.Get(() => Assert.ThrowsAsync<RpcException>(() => tell.ResponseStream.MoveNext(default))).StatusCode
        );
    }

    [Fact]
    public void LeaderIsDown_StreamsWithoutResponses_StartAgainWithTheNextLeader()
    {
        ForwardingWorld world = Led();
        world.Crash(1);
        CallInvoker client = world.Client(0);
        Task<string> gathered = world.Start(() => GatherAsync(client, "a"));
        AsyncServerStreamingCall<string> tell = client.AsyncServerStreamingCall(TalkService.Tell, null, default, "3");
        Task<List<string>> told = world.Start(() => AllAsync(tell.ResponseStream));
        AsyncDuplexStreamingCall<string, string> chat = client.AsyncDuplexStreamingCall(TalkService.Chat, null, default);
        Task<string> answered = world.Start(() => AskAsync(chat, "q"));
        world.Loop.RunFor(TimeSpan.FromSeconds(3));
        world.Lead(2, 2);
        world.Until(() => gathered.IsCompleted && told.IsCompleted && answered.IsCompleted);
        Assert.Equal("2:a", ForwardingWorld.ResultOf(gathered));
        Assert.Equal(["2:0", "2:1", "2:2"], ForwardingWorld.ResultOf(told));
        Assert.Equal("2:q", ForwardingWorld.ResultOf(answered));
        Assert.Equal("2:r", world.Get(() => AskAsync(chat, "r")));
        tell.Dispose();
        chat.Dispose();
    }

    [Fact]
    public void LeaderIsDown_ThisManagerIsTheNextLeader_ServesTheCompleteStream()
    {
        ForwardingWorld world = Led();
        world.Crash(1);
        CallInvoker client = world.Client(0);
        AsyncDuplexStreamingCall<string, string> chat = client.AsyncDuplexStreamingCall(TalkService.Chat, null, default);
        Task<string> answered = world.Start(() => AskAsync(chat, "q"));
        world.Loop.RunFor(TimeSpan.FromSeconds(3));
        world.Lead(0, 2);
        world.Until(() => answered.IsCompleted);
        Assert.Equal("0:q", ForwardingWorld.ResultOf(answered));
        Assert.Equal("0:r", world.Get(() => AskAsync(chat, "r")));
        world.Lead(2, 3);
        Assert.Equal(
            StatusCode.Unavailable,
            world.Get(() => Assert.ThrowsAsync<RpcException>(() => chat.ResponseStream.MoveNext(default))).StatusCode
        );
        chat.Dispose();
    }

    private static ForwardingWorld Led()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        return world;
    }

    private static async Task<string> AskAsync(AsyncDuplexStreamingCall<string, string> chat, string words)
    {
        await chat.RequestStream.WriteAsync(words);
        Assert.True(await chat.ResponseStream.MoveNext(default));
        return chat.ResponseStream.Current;
    }

    private static async Task<string> GatherAsync(CallInvoker client, params string[] words)
    {
        using AsyncClientStreamingCall<string, string> call = client.AsyncClientStreamingCall(TalkService.Gather, null, default);
        foreach (string word in words)
        {
            await call.RequestStream.WriteAsync(word);
        }

        await call.RequestStream.CompleteAsync();
        return await call.ResponseAsync;
    }

    private static async Task<List<string>> AllAsync(IAsyncStreamReader<string> stream)
    {
        List<string> all = [];
        while (await stream.MoveNext(default))
        {
            all.Add(stream.Current);
        }

        return all;
    }
}

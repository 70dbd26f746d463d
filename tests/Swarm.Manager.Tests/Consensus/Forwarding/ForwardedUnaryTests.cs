// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Forwarding;

public sealed class ForwardedUnaryTests
{
    [Fact]
    public void Call_ThroughFollower_AndToLeader_RunsOnTheLeader_HeadersAndTrailersCarried()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        for (int to = 0; to < 3; to++)
        {
            using AsyncUnaryCall<string> call = world
                .Client(to)
                .AsyncUnaryCall(
                    TalkService.Say,
                    null,
                    new CallOptions([new Metadata.Entry("tint", "blue"), new Metadata.Entry("raw-bin", [1, 2])]),
                    "hello"
                );
            Assert.Equal("1:hello", world.Get(() => call.ResponseAsync));
            Assert.Equal("1", world.Get(() => call.ResponseHeadersAsync).GetValue("before"));
            Assert.Equal("1", call.GetTrailers().GetValue("after"));
            Assert.Equal("blue", world.Managers[1].Service.Headers.GetValue("tint"));
            Assert.Equal([1, 2], world.Managers[1].Service.Headers.GetValueBytes("raw-bin")!);
        }

        Assert.Empty(world.Managers[0].Service.Done);
    }

    [Fact]
    public void Call_TheLeaderFails_StatusDetailAndTrailersAreTheLeaders()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        RpcException failure = world.Rejected(world.Client(0), "fail");
        Assert.Equal((StatusCode.DataLoss, "words are lost"), (failure.StatusCode, failure.Status.Detail));
        Assert.Equal("wind", failure.Trailers.GetValue("why"));
        Assert.Equal([0, 255], failure.Trailers.GetValueBytes("raw-bin")!);
        Assert.Equal(["fail"], world.Managers[1].Service.Done);

        world.Managers[1].Service.Rejection = new SwarmException(SwarmErrorCode.OutOfSequence, "update out of sequence");
        Assert.Equal(SwarmErrorCode.OutOfSequence, RpcErrors.ToSwarmException(world.Rejected(world.Client(0), "x")).Code);
    }

    [Fact]
    public void Call_CanceledByAReplacedConnection_IsReportedAsUnavailable()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        world.Managers[1].Service.Rejection = new RpcException(new Status(StatusCode.Cancelled, "gRPC call disposed."));

        Assert.Equal(StatusCode.Unavailable, world.Rejected(world.Client(0), "x").StatusCode);
    }

    [Fact]
    public void Deadline_IsCarried_AndTheLeaderIsCanceled()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        DateTime deadline = world.Loop.Now.UtcDateTime.AddSeconds(3);
        RpcException failure = world.Rejected(world.Client(0), "hang", new CallOptions(deadline: deadline));
        Assert.Equal(StatusCode.DeadlineExceeded, failure.StatusCode);
        Assert.Equal(deadline, world.Managers[1].Service.Deadline, TimeSpan.FromMilliseconds(20));
        world.Until(() => world.Managers[1].Service.Open == 0);
    }

    [Fact]
    public void Cancellation_ReachesTheLeader()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        using var cancel = new CancellationTokenSource();
        CallInvoker client = world.Client(0);
        Task<RpcException> failure = world.Start(() =>
            Assert.ThrowsAsync<RpcException>(async () =>
                await client.AsyncUnaryCall(TalkService.Say, null, new CallOptions(cancellationToken: cancel.Token), "hang")
            )
        );
        world.Until(() => world.Managers[1].Service.Open == 1);
        cancel.Cancel();
        world.Until(() => failure.IsCompleted && world.Managers[1].Service.Open == 0);
        Assert.Equal(StatusCode.Cancelled, ForwardingWorld.ResultOf(failure).StatusCode);
    }

    [Fact]
    public void NoLeader_WaitsTenSeconds_ThenSaysSo()
    {
        var world = new ForwardingWorld();
        DateTimeOffset began = world.Loop.Now;
        RpcException failure = world.Rejected(world.Client(0), "x");
        Assert.Equal((StatusCode.Unavailable, SwarmKitTexts.NoLeader), (failure.StatusCode, failure.Status.Detail));
        Assert.InRange((world.Loop.Now - began).TotalSeconds, 9.9, 10.2);
    }

    [Fact]
    public void NoLeader_AStaleRead_RunsHere_AndSaysSinceWhen()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        CallInvoker client = world.Client(0);
        Assert.Equal(("1:x", null), Read("x"));

        world.LeadNobody();
        DateTimeOffset lost = world.Loop.Now;
        Assert.Equal(("0:x", lost), Read("x"));
        Assert.Equal(3, (world.Loop.Now - lost).TotalSeconds, 0.2);
        DateTimeOffset second = world.Loop.Now;
        Assert.Equal(("0:y", lost), Read("y"));
        Assert.Equal(0, (world.Loop.Now - second).TotalSeconds, 0.2);

        // Writes and up-to-date reads still require a leader.
        var options = new CallOptions(StaleReads.Accept(null));
        Assert.Equal(StatusCode.Unavailable, world.Rejected(client, "x", options).StatusCode);
        Assert.Equal(
            StatusCode.Unavailable,
            world
                .Get(() =>
                    Assert.ThrowsAsync<RpcException>(async () => await client.AsyncUnaryCall(TalkService.GetWord, null, default, "x"))
                )
                .StatusCode
        );

        world.Lead(2);
        Assert.Equal(("2:x", null), Read("x"));

        (string Word, DateTimeOffset? Since) Read(string words)
        {
            using AsyncUnaryCall<string> call = client.AsyncUnaryCall(
                TalkService.GetWord,
                null,
                new CallOptions(StaleReads.Accept(null)),
                words
            );
            return (world.Get(() => call.ResponseAsync), StaleReads.GetNoLeaderSince(call.GetTrailers()));
        }
    }

    [Fact]
    public void NoLeader_MissingManagersAreKnown_NamesThem()
    {
        var world = new ForwardingWorld();
        world.Managers[0].Forwarding.GetQuorumAdvice = static () => "Start m3";

        Assert.EndsWith(SwarmKitTexts.NoLeader + " Start m3", world.Rejected(world.Client(0), "x").Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void NoLeader_DeadlineIsSooner_SaysSoBeforeIt()
    {
        var world = new ForwardingWorld();
        RpcException failure = world.Rejected(world.Client(0), "x", new CallOptions(deadline: world.Loop.Now.UtcDateTime.AddSeconds(2)));
        Assert.Equal((StatusCode.Unavailable, SwarmKitTexts.NoLeader), (failure.StatusCode, failure.Status.Detail));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void NoLeader_OneIsKnownInTime_TakesTheCall(int leader)
    {
        var world = new ForwardingWorld();
        CallInvoker client = world.Client(0);
        Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "x"));
        world.Loop.RunFor(TimeSpan.FromSeconds(5));
        Assert.False(said.IsCompleted);
        world.Lead(leader);
        world.Loop.RunFor(TimeSpan.FromMilliseconds(50));
        Assert.Equal($"{leader}:x", ForwardingWorld.ResultOf(said));
    }

    [Fact]
    public void NoLeader_TooManyWait_AreRejectedAtOnce()
    {
        var world = new ForwardingWorld(configure: static o => o.MaxWaiting = 3);
        CallInvoker client = world.Client(0);
        Task<string>[] waiting =
        [
            .. Enumerable
                .Range(0, 3)
                .Select(_ => world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "x"))),
        ];
        world.Loop.RunFor(TimeSpan.FromSeconds(1));
        DateTimeOffset began = world.Loop.Now;
        Assert.Equal(StatusCode.Unavailable, world.Rejected(client, "y").StatusCode);
        Assert.True(world.Loop.Now - began < TimeSpan.FromSeconds(1));
        world.Lead(2);
        world.Until(() => waiting.All(static w => w.IsCompletedSuccessfully));
    }

    [Fact]
    public void LeaderIsDown_NothingWasSent_TheNextLeaderTakesTheCallOnce()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        world.Crash(1);
        CallInvoker client = world.Client(0);
        Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "x"));
        world.Loop.RunFor(TimeSpan.FromSeconds(3));
        Assert.False(said.IsCompleted);
        world.Lead(2, 2);
        world.Until(() => said.IsCompleted);
        Assert.Equal("2:x", ForwardingWorld.ResultOf(said));
        Assert.Equal(["x"], world.Managers[2].Service.Done);
    }

    [Fact]
    public void LeaderIsDown_NoOther_SaysThatItCannotBeReached()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        world.Crash(1);
        RpcException failure = world.Rejected(world.Client(0), "x");
        Assert.Equal(StatusCode.Unavailable, failure.StatusCode);
        Assert.StartsWith("the leader cannot be reached: cannot connect to host1:4242", failure.Status.Detail, StringComparison.Ordinal);
    }

    [Fact]
    public void LeaderDiesDuringAWrite_OutcomeIsUnknown_AndItIsNotDoneAgain()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        CallInvoker client = world.Client(0);
        Task<RpcException> failure = world.Start(() =>
            Assert.ThrowsAsync<RpcException>(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "slow"))
        );
        world.Until(() => world.Managers[1].Service.Open == 1);
        world.Crash(1);
        world.Lead(2, 2);
        world.Until(() => failure.IsCompleted);
        Assert.Equal(SwarmErrorCode.OutcomeUnknown, RpcErrors.ToSwarmException(ForwardingWorld.ResultOf(failure)).Code);
        world.Loop.RunFor(TimeSpan.FromSeconds(20));
        Assert.Empty(world.Managers[2].Service.Done);
        Assert.Empty(world.Managers[0].Service.Done);
    }

    [Fact]
    public void LeaderFailsDuringARead_TheNextLeaderResponds()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        CallInvoker client = world.Client(0);
        Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.GetWord, null, default, "slow"));
        world.Until(() => world.Managers[1].Service.Open == 1);
        world.Crash(1);
        world.Lead(2, 2);
        world.Until(() => said.IsCompleted);
        Assert.Equal("2:slow", ForwardingWorld.ResultOf(said));
    }

    [Fact]
    public void LeaderFailsDuringAWriteNamedGet_TheNextLeaderDoesNotRunIt()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        CallInvoker client = world.Client(0);
        Task<RpcException> failure = world.Start(() =>
            Assert.ThrowsAsync<RpcException>(async () => await client.AsyncUnaryCall(TalkService.GetNextNumber, null, default, "slow"))
        );
        world.Until(() => world.Managers[1].Service.Open == 1);

        world.Crash(1);
        world.Lead(2, 2);
        world.Until(() => failure.IsCompleted);

        Assert.Empty(world.Managers[2].Service.Done);
        Assert.Equal(SwarmErrorCode.OutcomeUnknown, RpcErrors.ToSwarmException(ForwardingWorld.ResultOf(failure)).Code);
    }

    [Fact]
    public void FormerLeader_CanRespondUntilTheTimeout_ThenTheOutcomeIsUnknown()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        CallInvoker client = world.Client(0);
        Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "slow"));
        Task<RpcException> failure = world.Start(() =>
            Assert.ThrowsAsync<RpcException>(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "hang"))
        );
        world.Until(() => world.Managers[1].Service.Open == 2);
        world.Managers[0].Directory.Set(ForwardingWorld.Peer(2));
        world.Until(() => said.IsCompleted);
        Assert.Equal("1:slow", ForwardingWorld.ResultOf(said));
        world.Until(() => failure.IsCompleted);
        Assert.Equal(SwarmErrorCode.OutcomeUnknown, RpcErrors.ToSwarmException(ForwardingWorld.ResultOf(failure)).Code);
        world.Until(() => world.Managers[1].Service.Open == 0);
    }

    [Fact]
    public void LeadershipEndsBeforeTheWrite_TheNextLeaderTakesIt_FromLeaderAndFollower()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        world.Managers[1].Service.Rejection = new SwarmException(SwarmErrorCode.NotLeader, "is no longer the leader");
        foreach (int to in new[] { 0, 1 })
        {
            world.Lead(1, 1);
            CallInvoker client = world.Client(to);
            Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, $"to{to}"));
            world.Loop.RunFor(TimeSpan.FromSeconds(1));
            Assert.False(said.IsCompleted);
            world.Lead(2, 2);
            world.Until(() => said.IsCompleted);
            Assert.Equal($"2:to{to}", ForwardingWorld.ResultOf(said));
        }

        Assert.Equal(["to0", "to1"], world.Managers[2].Service.Done);
    }

    [Fact]
    public void Redirected_ToANonLeader_IsRejectedAtOnce()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        var headers = new Metadata { { "redirect", "10.0.0.9:1234" } };
        RpcException failure = world.Rejected(world.Client(0, world.Member("node2", NodeRole.Manager)), "x", new CallOptions(headers));
        Assert.Equal(
            (StatusCode.ResourceExhausted, "more than one redirect to leader from: 10.0.0.9:1234"),
            (failure.StatusCode, failure.Status.Detail)
        );
        Assert.Empty(world.Managers[1].Service.Done);
    }

    [Fact]
    public void Followers_BelieveEachOther_CallsGoRoundNot_AndAreTakenOnceALeaderIsKnown()
    {
        var world = new ForwardingWorld();
        world.Managers[0].Directory.Set(ForwardingWorld.Peer(1));
        world.Managers[1].Directory.Set(ForwardingWorld.Peer(0));
        RpcException failure = world.Rejected(world.Client(0), "x");
        Assert.Equal((StatusCode.Unavailable, SwarmKitTexts.NoLeader), (failure.StatusCode, failure.Status.Detail));

        CallInvoker client = world.Client(0);
        Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "y"));
        world.Loop.RunFor(TimeSpan.FromSeconds(1));
        world.Managers[1].Directory.Set(new LeaderState(7));
        world.Loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.Equal("1:y", ForwardingWorld.ResultOf(said));
        Assert.Equal(["y"], world.Managers[1].Service.Done);
    }

    [Fact]
    public void Redirected_ToAManagerThatBeginsToLead_WaitsForIt()
    {
        var world = new ForwardingWorld();
        world.Lead(1);
        world.Managers[1].Directory.Set(new LeaderState(0, IsCatchingUp: true));
        CallInvoker client = world.Client(0);
        Task<string> said = world.Start(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "x"));
        world.Loop.RunFor(TimeSpan.FromSeconds(1));
        Assert.False(said.IsCompleted);
        world.Managers[1].Directory.Set(new LeaderState(3));
        world.Loop.RunFor(TimeSpan.FromMilliseconds(30));
        Assert.Equal("1:x", ForwardingWorld.ResultOf(said));
    }

    [Fact]
    public void Redirected_WithoutALeader_DoesNotLeakAWaiter()
    {
        var world = new ForwardingWorld(configure: static o => o.MaxWaiting = 1);
        CallInvoker client = world.Client(0, world.Member("node2", NodeRole.Manager));
        var options = new CallOptions(new Metadata { { "redirect", "10.0.0.9:1234" } });

        Assert.Equal(StatusCode.ResourceExhausted, world.Rejected(client, "x", options).StatusCode);
        Assert.Equal(StatusCode.ResourceExhausted, world.Rejected(client, "y", options).StatusCode);
    }

    [Fact]
    public void Disposed_WaitingAndRunningCalls_End()
    {
        var world = new ForwardingWorld();
        CallInvoker client = world.Client(0);
        Task<RpcException> waiting = world.Start(() =>
            Assert.ThrowsAsync<RpcException>(async () => await client.AsyncUnaryCall(TalkService.Say, null, default, "x"))
        );
        world.Loop.RunFor(TimeSpan.FromSeconds(1));
        world.Get(async () =>
        {
            await world.Managers[0].Forwarding.DisposeAsync();
            return true;
        });
        world.Loop.RunFor(TimeSpan.FromMilliseconds(50));
        Assert.Equal(StatusCode.Unavailable, ForwardingWorld.ResultOf(waiting).StatusCode);
    }
}

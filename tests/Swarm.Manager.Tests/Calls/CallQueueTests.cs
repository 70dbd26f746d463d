// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Manager.Tests.Calls;

public sealed class CallQueueTests
{
    private static readonly CallSource Flood = new("flood", "List");
    private static readonly CallSource Other = new("other", "List");

    private readonly FakeTimeProvider _time = new();
    private readonly CallQueue _queue;

    public CallQueueTests() => _queue = new CallQueue("read", maxRunning: 4, reserved: 1, maxWaiting: 2, _time);

    [Fact]
    public async Task Enter_BeyondTheQueue_IsRejectedAtOnce_AndOthersStillRun()
    {
        Enter(Flood, 5);
        Assert.Null(_queue.RejectIfFull(Flood));
        Task<IDisposable>[] calls = Enter(Flood, 2);

        Assert.False(calls[0].IsCompleted);
        Assert.NotNull(LoadShedding.GetRetryDelay(await Assert.ThrowsAsync<SwarmException>(() => calls[1])));
        Assert.NotNull(_queue.RejectIfFull(Flood));
        Assert.Null(_queue.RejectIfFull(Other));
        Assert.True(Enter(Other, 1)[0].IsCompletedSuccessfully);
        Assert.True(Enter(Flood with { Method = "Remove" }, 1)[0].IsCompletedSuccessfully);
    }

    [Fact]
    public void OnShed_RejectsOnlyThatSource_AndOnlyBriefly()
    {
        _queue.OnShed(Flood);

        Assert.NotNull(_queue.RejectIfFull(Flood));
        Assert.Null(_queue.RejectIfFull(Other));
        _time.Advance(CallQueue.Cooldown);
        Assert.Null(_queue.RejectIfFull(Flood));
    }

    [Fact]
    public async Task Enter_WaitsTooLong_IsRejected_AndTakesNoPlace()
    {
        Task<IDisposable>[] calls = Enter(Flood, 5);

        _time.Advance(CallQueue.MaxWait);

        Assert.Equal(LoadShedding.Reason, (await Assert.ThrowsAsync<SwarmException>(() => calls[4])).Reason);
        (await calls[0]).Dispose();
        Assert.True(Enter(Flood, 1)[0].IsCompletedSuccessfully);
    }

    [Fact]
    public async Task Enter_CallerLeaves_NeverRuns()
    {
        using var leave = new CancellationTokenSource();
        Task<IDisposable>[] running = Enter(Flood, 4);
        Task<IDisposable> left = _queue.EnterAsync(Flood, leave.Token).AsTask();
        Task<IDisposable> next = Enter(Flood, 1)[0];

        await leave.CancelAsync();
        (await running[0]).Dispose();

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => left);
        await next.WaitAsync(TestLimits.Hang, TestContext.Current.CancellationToken);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => _queue.EnterAsync(Other, leave.Token).AsTask());
    }

    [Fact]
    public async Task Exit_TwoBusyCallers_AdmitsTheOneWithFewerRunning()
    {
        Task<IDisposable>[] flood = Enter(Flood, 6);
        Task<IDisposable>[] other = Enter(Other, 2);

        (await flood[0]).Dispose();
        (await flood[1]).Dispose();
        _time.Advance(CallQueue.MaxWait);

        await other[1];
        await Assert.ThrowsAsync<SwarmException>(() => flood[4]);
    }

    private Task<IDisposable>[] Enter(CallSource source, int calls) =>
        [.. Enumerable.Range(0, calls).Select(_ => _queue.EnterAsync(source, TestContext.Current.CancellationToken).AsTask())];
}

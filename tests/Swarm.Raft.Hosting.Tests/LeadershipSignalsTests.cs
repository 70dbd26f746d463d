// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting.Tests;

public sealed class LeadershipSignalsTests
{
    [Fact]
    public async Task BlockedCallbacks_DelayNoLaterTerm_AndTheLastChangeIsDelivered()
    {
        (ulong Leader, ulong Term, bool IsLeading) state = (1, 1, true);
        var entered = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var reported = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        var release = new ManualResetEventSlim();
        ulong seen = 0;
        void Notify()
        {
            Volatile.Write(ref seen, state.Term);
            entered.TrySetResult(Thread.CurrentThread.IsThreadPoolThread);
            release.Wait(TestLimits.Hang);
        }

        var signals = new LeadershipSignals(() => state, Notify, _ => reported.SetResult(Thread.CurrentThread.IsThreadPoolThread));
        RaftLeadership first = signals.Refresh()!;
        first.Lost.Register(() => release.Wait(TestLimits.Hang));
        Assert.Same(first, signals.Refresh());
        Assert.False(await entered.Task.WaitAsync(TestLimits.Hang));

        // This member loses leadership and regains it before anyone looks.
        state = (1, 3, true);
        RaftLeadership second = signals.Refresh()!;
        Assert.Equal((true, false, 3UL), (first.Lost.IsCancellationRequested, second.Lost.IsCancellationRequested, second.Term));

        second.Lost.Register(static () => throw new InvalidOperationException());
        state = (2, 4, false);
        Assert.Null(signals.Refresh());
        Assert.False(await reported.Task.WaitAsync(TestLimits.Hang));

        Assert.Equal(1UL, Volatile.Read(ref seen));
        release.Set();
        await Eventually.TrueAsync(() => Volatile.Read(ref seen) == 4);
    }
}

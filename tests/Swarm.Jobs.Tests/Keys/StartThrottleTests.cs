// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs.Tests;

/// <summary>Tests how many keys start per 100 ms interval when no start has to wait for a thread.</summary>
public sealed class StartThrottleTests
{
    private readonly StartThrottle _pace = new();
    private readonly ClaimRun _run = new("run", new Claim(), work: null!) { HasBegun = true };

    [Theory]
    [InlineData(0, 1_000)]
    [InlineData(100, 8)]
    public void Timer_IsLateByAnInterval_OnlyAFewKeysStart(int lateMilliseconds, int expected)
    {
        StartKeys(DateTimeOffset.UnixEpoch);

        Assert.Equal(expected, StartKeysAtTheTimer(lateMilliseconds));
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(25, false)]
    public void Timer_IsALittleLate_TheRateDoesNotGrow(int lateMilliseconds, bool grows)
    {
        _pace.Restart();
        StartKeys(DateTimeOffset.UnixEpoch);

        int[] starts = [.. Enumerable.Range(0, 10).Select(_ => StartKeysAtTheTimer(lateMilliseconds))];

        Assert.Equal(grows, starts[^1] > starts[0]);
    }

    private int StartKeysAtTheTimer(int lateMilliseconds)
    {
        DateTimeOffset now = _pace.NextTimer!.Value.AddMilliseconds(lateMilliseconds);
        _pace.OnTimer(now);
        return StartKeys(now);
    }

    private int StartKeys(DateTimeOffset now)
    {
        int started = 0;
        while (_pace.TryStart(_run, now))
        {
            started++;
        }

        return started;
    }
}

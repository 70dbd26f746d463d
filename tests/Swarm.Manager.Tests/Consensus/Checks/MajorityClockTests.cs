// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Manager.Tests.Consensus;

public sealed class MajorityClockTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(0, 3, -3)]
    [InlineData(0, 7200, -7200)]
    [InlineData(0, 7200)]
    [InlineData(-7196, -7200)]
    [InlineData(-7196, -7200, -7200)]
    [InlineData(7196, 7200, 7200)]
    [InlineData(0, 0, 0, 7200, 7200)]
    [InlineData(7196, 0, 7200, 7200, 7200)]
    public void GetUtcNow_IsNearTheMedian_OrTheEarlierOfTwo(int expected, params int[] others)
    {
        var own = new FakeTimeProvider();
        var clock = new MajorityClock(own);
        clock.SetOthers(others.Select(seconds => clock.Read(own.GetUtcNow().AddSeconds(seconds))));

        own.Advance(TimeSpan.FromDays(1));

        Assert.Equal(expected, (clock.GetUtcNow() - own.GetUtcNow()).TotalSeconds);
    }
}

// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Swarm.Core;

namespace Swarm.Hosting.Tests;

public class RenewalScheduleTests
{
    private static readonly DateTimeOffset Now = new(2030, 5, 17, 12, 0, 0, TimeSpan.Zero);

    [Fact]
    public void Next_AnyLifetime_IsWithinFiftyAndEightyPercent() =>
        Gen.Select(Gen.ULong, Gen.Long[3600, 864_000_00])
            .Seeded()
            .Sample(
                (seed, seconds) =>
                {
                    DateTimeOffset end = Now.AddSeconds(seconds);
                    double part = (RenewalSchedule.Next(Now, end, new SeededRandom(seed)) - Now) / (end - Now);
                    return part is >= 0.5 and <= 0.8;
                }
            );

    [Fact]
    public void Next_ManyNodes_AreSpread()
    {
        var random = new SeededRandom(1);
        double[] parts =
        [
            .. Enumerable.Range(0, 1000).Select(_ => (RenewalSchedule.Next(Now, Now.AddDays(90), random) - Now) / TimeSpan.FromDays(90)),
        ];
        Assert.True(parts.Min() < 0.51 && parts.Max() > 0.79);
    }

    [Theory]
    [InlineData(1, 5)]
    [InlineData(2, 10)]
    [InlineData(5, 80)]
    [InlineData(11, 3600)]
    [InlineData(int.MaxValue, 3600)]
    public void RetryAfter_Failures_DoublesUpToAnHour(int failures, int seconds) =>
        Assert.Equal(TimeSpan.FromSeconds(seconds), RenewalSchedule.RetryAfter(failures));
}

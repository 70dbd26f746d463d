// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Time.Testing;

namespace Swarm.Core.Tests;

public sealed class ExponentialBackoffTests
{
    private static readonly TimeSpan First = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Max = TimeSpan.FromSeconds(1);
    private readonly FakeTimeProvider _time = new();

    [Fact]
    public void Next_DoublesUpToTheMaximum_UntilAnAttemptLastsAsLong()
    {
        var delay = new ExponentialBackoff(_time, First, Max);

        Assert.Equal([100, 200, 400, 800, 1000, 1000], Enumerable.Range(0, 6).Select(_ => Fail(TimeSpan.FromMilliseconds(10))));
        Assert.Equal(1000, Fail(Max - First));
        Assert.Equal(100, Fail(Max));
        Assert.Equal(200, Fail(TimeSpan.Zero));

        double Fail(TimeSpan lasted)
        {
            _time.Advance(lasted);
            TimeSpan next = delay.Next();
            _time.Advance(next);
            return next.TotalMilliseconds;
        }
    }
}

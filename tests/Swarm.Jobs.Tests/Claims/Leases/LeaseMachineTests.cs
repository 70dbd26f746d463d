// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs.Tests;

/// <summary>Tests when a host gives up its lease.</summary>
public sealed class LeaseMachineTests
{
    private readonly LeaseMachine _lease = new("host", LeaseTimes.Default);

    [Fact]
    public void NoResponse_LosesTheLease_CountedFromTheLastRequestThatSucceeded()
    {
        _lease.OnResponse(Send(0), isValid: true, At(0.9));
        Send(0.9);

        Assert.False(_lease.TryExpire(At(3.9)));
        Assert.True(_lease.TryExpire(At(4)));
    }

    [Fact]
    public void EachResponseNeedsAlmostThreeSeconds_TheLeaseLasts()
    {
        _lease.OnResponse(Send(0), isValid: true, At(0));
        var open = new Queue<Renewal>([Send(0.5), Send(1.5), Send(2.5)]);

        for (double now = 3.5; now < 60; now++)
        {
            Assert.False(_lease.TryExpire(At(now - 0.1)));
            _lease.OnResponse(open.Dequeue(), isValid: true, At(now - 0.1));
            open.Enqueue(Send(now));
        }
    }

    [Fact]
    public void RequestWaits_TheNextOneStartsOnlyAfterTheHedgeDelay()
    {
        Send(0);
        _lease.Expedite();

        Assert.Null(_lease.TryStartCall(At(0.9)));
        Assert.Equal(At(1), _lease.NextTimer);
    }

    [Fact]
    public void ResponseIsOvertaken_DoesNotShortenTheLease()
    {
        Renewal first = Send(0);
        _lease.OnResponse(Send(1), isValid: true, At(1));

        Assert.False(_lease.OnResponse(first, isValid: true, At(2)));
        Assert.Equal(At(5), _lease.ValidUntil);
    }

    [Fact]
    public void ResponseForALostLease_DoesNotConfirmTheNextOne()
    {
        _lease.OnResponse(Send(0), isValid: true, At(0));
        Renewal late = Send(3.5);

        _lease.TryExpire(At(4));
        _lease.OnResponse(late, isValid: true, At(4.1));

        Assert.False(_lease.IsHeld);
        Assert.NotEqual(late.LeaseId, _lease.LeaseId);
    }

    [Fact]
    public void NegativeResponse_LosesTheLeaseAtOnce()
    {
        _lease.OnResponse(Send(0), isValid: false, At(0.1));

        Assert.True(_lease.TryExpire(At(0.1)));
    }

    [Theory]
    [InlineData(3.1)]
    [InlineData(3.9)]
    [InlineData(5)]
    public void CreationLeavesTooLittleTime_TheNextRequestRenewsTheSameLease(double seconds)
    {
        Renewal creation = Send(0);
        _lease.OnResponse(creation, isValid: true, At(seconds));
        Assert.False(_lease.IsHeld);

        Renewal next = Send(seconds);
        Assert.False(_lease.TryExpire(At(seconds + 0.95)));
        _lease.OnResponse(next, isValid: true, At(seconds + 0.95));

        Assert.True(_lease.IsHeld);
        Assert.Equal(creation.LeaseId, _lease.LeaseId);
    }

    [Fact]
    public void CreationLeavesTimeForARenewal_TheLeaseCountsAtOnce()
    {
        _lease.OnResponse(Send(0), isValid: true, At(2.9));

        Assert.True(_lease.IsHeld);
    }

    private Renewal Send(double seconds) => Assert.IsType<Renewal>(_lease.TryStartCall(At(seconds)));

    private static DateTimeOffset At(double seconds) => DateTimeOffset.UnixEpoch.AddSeconds(seconds);
}

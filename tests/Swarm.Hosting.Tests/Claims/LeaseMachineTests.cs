// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting.Tests.Claims;

/// <summary>Tests when a host gives up its lease.</summary>
public sealed class LeaseMachineTests
{
    private readonly LeaseMachine _lease = new("host", LeaseTimes.Default);

    [Fact]
    public void NoResponse_LosesTheLease_CountedFromTheLastRequestThatSucceeded()
    {
        Assert.True(_lease.TryStartCall(At(0)));
        _lease.OnResponse(isValid: true, At(0.9));
        Assert.True(_lease.TryStartCall(At(0.9)));

        Assert.Equal(At(4), _lease.NextTimer);
        Assert.False(_lease.TryExpire(At(3.9)));
        Assert.True(_lease.TryExpire(At(4)));
    }

    [Fact]
    public void ResponseForALostLease_DoesNotConfirmTheNextOne()
    {
        _lease.TryStartCall(At(0));
        _lease.OnResponse(isValid: true, At(0));
        string first = _lease.LeaseId;
        _lease.TryStartCall(At(3.5));

        _lease.TryExpire(At(4));
        _lease.OnResponse(isValid: true, At(4.1));

        Assert.False(_lease.IsHeld);
        Assert.NotEqual(first, _lease.LeaseId);
    }

    [Theory]
    [InlineData(true, 5)]
    [InlineData(false, 0.1)]
    public void LateOrNegativeResponse_LosesTheLeaseAtOnce(bool isValid, double seconds)
    {
        _lease.TryStartCall(At(0));

        _lease.OnResponse(isValid, At(seconds));

        Assert.True(_lease.TryExpire(At(seconds)));
    }

    private static DateTimeOffset At(double seconds) => DateTimeOffset.UnixEpoch.AddSeconds(seconds);
}

// SPDX-License-Identifier: Apache-2.0
using System.Net;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Transport;

public sealed class ConnectionLimiterTests
{
    [Fact]
    public void Add_TooManyOfOneSource_ClosesItsOldest()
    {
        var limiter = new ConnectionLimiter(4);
        Assert.Null(limiter.Add(1, source: 7));
        Assert.Null(limiter.Add(2, source: 8));
        Assert.Null(limiter.Add(3, source: 8));
        Assert.Null(limiter.Add(4, source: 8));
        Assert.Equal(2, limiter.Add(5, source: 8));
        Assert.Equal(3, limiter.Add(6, source: 9));
        Assert.Equal(4, limiter.Count);
    }

    [Fact]
    public void Add_TooManyFromAllSources_ClosesTheOldest()
    {
        var limiter = new ConnectionLimiter(3);
        for (int i = 1; i <= 3; i++)
        {
            Assert.Null(limiter.Add(i, source: (ulong)(10 - i)));
        }

        for (int i = 4; i <= 100; i++)
        {
            Assert.Equal(i - 3, limiter.Add(i, source: (ulong)(i % 2 * 1000) + (ulong)i));
        }
    }

    [Fact]
    public void Remove_MakesRoomAndCanRepeat()
    {
        var limiter = new ConnectionLimiter(1);
        limiter.Add(1, source: 1);
        limiter.Remove(1);
        limiter.Remove(1);
        Assert.Null(limiter.Add(2, source: 1));
        Assert.Equal(2, limiter.Add(3, source: 2));
        limiter.Remove(2);
        Assert.Equal(1, limiter.Count);
    }

    [Theory]
    [InlineData("192.0.2.1", "::ffff:192.0.2.1", true)]
    [InlineData("192.0.2.1", "192.0.2.2", false)]
    [InlineData("2001:db8:0:1::1", "2001:db8:0:1:ffff::2", true)]
    [InlineData("2001:db8:0:1::1", "2001:db8:0:2::1", false)]
    public void SourceOf_Address_IsTheSameForOneMachineOrSite(string first, string second, bool same) =>
        Assert.Equal(same, SourceOf(first) == SourceOf(second));

    [Theory]
    [InlineData("5S", 5000.0)]
    [InlineData("2M", 120_000.0)]
    [InlineData("1H", 3_600_000.0)]
    [InlineData("99999999m", 99_999_999.0)]
    [InlineData("1500u", 1.5)]
    [InlineData("2000000n", 2.0)]
    [InlineData("100000000m", null)]
    [InlineData("-1S", null)]
    [InlineData("S", null)]
    [InlineData("5x", null)]
    [InlineData(null, null)]
    public void ReadTimeout_Header_IsReadLikeInGrpc(string? value, double? milliseconds) =>
        Assert.Equal(milliseconds, CallGate.ReadTimeout(value)?.TotalMilliseconds);

    private static ulong SourceOf(string address) => ConnectionQuota.SourceOf(new IPEndPoint(IPAddress.Parse(address), 1));
}

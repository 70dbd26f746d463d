// SPDX-License-Identifier: Apache-2.0
using Swarm.EngineApi.Http;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Tests.Json;

public sealed class UnixTimeTests
{
    [Theory]
    [InlineData("1795447889", 1_795_447_889_000_000_000)]
    [InlineData("1.5", 1_500_000_000)]
    [InlineData("1.000000001", 1_000_000_001)]
    [InlineData("1.0000000019", 1_000_000_001)]
    [InlineData("99999999999999", long.MaxValue)]
    public void Parse_Time_IsInNanoseconds(string text, long expected) => Assert.Equal((long?)expected, UnixTime.Parse(text));

    [Fact]
    public void Parse_EmptyText_IsNull() => Assert.Null(UnixTime.Parse(""));

    [Theory]
    [InlineData("10m", "10m")]
    [InlineData("1.x", "x")]
    public void Parse_OtherText_HasDockersError(string text, string part)
    {
        EngineApiException error = Assert.Throws<EngineApiException>(() => UnixTime.Parse(text));

        Assert.Equal((500, $"strconv.ParseInt: parsing \"{part}\": invalid syntax"), (error.Status, error.Message));
    }

    [Fact]
    public void Format_Time_IsParsedAgain()
    {
        Assert.Equal("1.000000001", UnixTime.Format(1_000_000_001));
        Assert.Equal((long?)1_000_000_001, UnixTime.Parse(UnixTime.Format(1_000_000_001)));
        Assert.Equal(1, UnixTime.ToTimestamp(1_000_000_001).Nanos);
    }
}

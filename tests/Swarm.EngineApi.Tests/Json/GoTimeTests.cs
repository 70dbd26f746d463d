// SPDX-License-Identifier: Apache-2.0
using CsCheck;
using Google.Protobuf.WellKnownTypes;
using Swarm.EngineApi.Json;

namespace Swarm.EngineApi.Tests.Json;

public sealed class GoTimeTests
{
    [Theory]
    [InlineData(0, 0, "1970-01-01T00:00:00Z")]
    [InlineData(1_767_225_600, 123_456_789, "2026-01-01T00:00:00.123456789Z")]
    [InlineData(1_767_225_600, 500_000_000, "2026-01-01T00:00:00.5Z")]
    [InlineData(1_767_225_600, 10, "2026-01-01T00:00:00.00000001Z")]
    public void Format_Time_HasNoZerosAtTheEnd(long seconds, int nanos, string text) =>
        Assert.Equal(text, GoTime.Format(new Timestamp { Seconds = seconds, Nanos = nanos }));

    [Fact]
    public void Format_NoTime_IsTheZeroValueOfGo() => Assert.Equal("0001-01-01T00:00:00Z", GoTime.Format(null));

    [Fact]
    public void Nanoseconds_AnyDuration_IsConvertedBack() =>
        Gen.Long.Seeded().Sample(static value => GoTime.ToNanoseconds(GoTime.FromNanoseconds(value)) == value);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

public sealed class StopDelayTests
{
    [Theory]
    [InlineData("2", 2_000)]
    [InlineData("0.25", 250)]
    [InlineData("300", 300_000)]
    [InlineData("0", 0)]
    public void Get_ValidLabel_IsInSeconds(string text, int milliseconds)
    {
        StopDelay.Validate(Labelled(text));

        Assert.Equal(TimeSpan.FromMilliseconds(milliseconds), StopDelay.Get(new ClusterTask { ServiceAnnotations = Labelled(text) }));
        Assert.Equal(text, StopDelay.Format(TimeSpan.FromMilliseconds(milliseconds)));
    }

    [Theory]
    [InlineData("2s")]
    [InlineData("-1")]
    [InlineData("301")]
    [InlineData("NaN")]
    [InlineData("-Infinity")]
    [InlineData("")]
    public void Validate_OtherLabel_SaysWhatIsValid(string text)
    {
        SwarmException error = Assert.Throws<SwarmException>(() => StopDelay.Validate(Labelled(text)));

        Assert.Equal(
            $"invalid value \"{text}\" for label swarm.ext.v1.stop-delay: use a number of seconds from 0 to 300, without a unit",
            error.Message
        );
        Assert.Equal(TimeSpan.Zero, StopDelay.Get(new ClusterTask { ServiceAnnotations = Labelled(text) }));
    }

    [Fact]
    public void Get_NoLabel_IsZero() => Assert.Equal(TimeSpan.Zero, StopDelay.Get(new ClusterTask()));

    [Fact]
    public void Format_TooLong_IsRejected() =>
        Assert.Throws<ArgumentOutOfRangeException>(() => StopDelay.Format(SwarmDefaults.MaxStopDelay + TimeSpan.FromSeconds(1)));

    private static Annotations Labelled(string text) => new() { Labels = { [StopDelay.Label] = text } };
}

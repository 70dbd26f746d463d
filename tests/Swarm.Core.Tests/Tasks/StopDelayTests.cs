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
        TaskSettings.StopDelayLabel.Validate(Labelled(text).Labels);

        Assert.Equal(
            TimeSpan.FromMilliseconds(milliseconds),
            TaskSettings.GetStopDelay(new ClusterTask { ServiceAnnotations = Labelled(text) })
        );
        Assert.Equal(text, TaskSettings.StopDelayLabel.Format(TimeSpan.FromMilliseconds(milliseconds)));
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
        SwarmException error = Assert.Throws<SwarmException>(() => TaskSettings.StopDelayLabel.Validate(Labelled(text).Labels));

        MessageAssert.Mentions(error.Message, $"\"{text}\"", "swarm.ext.v1.stop-delay", "0 to 300");
        Assert.Equal(TimeSpan.Zero, TaskSettings.GetStopDelay(new ClusterTask { ServiceAnnotations = Labelled(text) }));
    }

    [Fact]
    public void Get_NoLabel_IsZero() => Assert.Equal(TimeSpan.Zero, TaskSettings.GetStopDelay(new ClusterTask()));

    [Fact]
    public void Builder_TooLong_IsRejected() =>
        Assert.Throws<ArgumentOutOfRangeException>(() =>
            ServiceBuilder.Replicated("web").StopDelay(SwarmDefaults.MaxStopDelay + TimeSpan.FromSeconds(1))
        );

    private static Annotations Labelled(string text) => new() { Labels = { [TaskSettings.StopDelayLabel.Name] = text } };
}

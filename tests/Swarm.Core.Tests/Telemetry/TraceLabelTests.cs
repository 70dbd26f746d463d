// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Swarm.Core.Internal;

namespace Swarm.Core.Tests;

/// <summary>Tests which tasks belong to the trace of an API call.</summary>
public sealed class TraceLabelTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private readonly Dictionary<string, string> _labels = new(StringComparer.Ordinal);

    [Fact]
    public void Tasks_BelongToTheTraceOfTheCall_ForALimitedTime()
    {
        using Activity call = StartCall(ActivityTraceFlags.Recorded);

        TraceLabel.Set(_labels, call, Now);

        ActivityContext cause = TraceLabel.Read(_labels, Now + TraceLabel.Validity);
        Assert.Equal((call.TraceId, call.SpanId, true), (cause.TraceId, cause.SpanId, cause.IsRemote));
        Assert.False(HasTrace(Now + TraceLabel.Validity + TimeSpan.FromSeconds(1)));
    }

    [Fact]
    public void Set_CallWithoutATrace_RemovesTheFormerTrace()
    {
        using (Activity call = StartCall(ActivityTraceFlags.Recorded))
        {
            TraceLabel.Set(_labels, call, Now);
        }

        using Activity notCollected = StartCall(ActivityTraceFlags.None);
        TraceLabel.Set(_labels, notCollected, Now);

        Assert.Empty(_labels);
        TraceLabel.Set(_labels, activity: null, Now);
        Assert.False(HasTrace(Now));
    }

    [Theory]
    [InlineData("")]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01")]
    [InlineData("00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01 soon")]
    [InlineData("trace 1767225600")]
    public void Read_ValueOfAnotherProgram_IsNoTrace(string value)
    {
        _labels[TraceLabel.Name] = value;

        Assert.False(HasTrace(Now));
    }

    private static Activity StartCall(ActivityTraceFlags flags) =>
        new Activity("call") { ActivityTraceFlags = flags }
            .SetIdFormat(ActivityIdFormat.W3C)
            .Start();

    private bool HasTrace(DateTimeOffset created) => TraceLabel.Read(_labels, created) != default;
}

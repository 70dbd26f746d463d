// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

internal static class ClaimTimes
{
    /// <summary>Adds a duration without overflowing.</summary>
    public static DateTimeOffset AddClamped(this DateTimeOffset time, TimeSpan span) =>
        span > DateTimeOffset.MaxValue - time ? DateTimeOffset.MaxValue : time + span;
}

// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Swarm.Core;

namespace Swarm.Manager.Tests.ControlApi;

/// <summary>Asserts that an input is rejected with a rule's error code and message.</summary>
internal static partial class Rejections
{
    public static SwarmException Rejects(this SpecRule rule, Action action) => Check(rule, Assert.Throws<SwarmException>(action));

    public static async Task<SwarmException> RejectsAsync(this SpecRule rule, Func<Task> action) =>
        Check(rule, await Assert.ThrowsAsync<SwarmException>(action));

    private static SwarmException Check(SpecRule rule, SwarmException error)
    {
        Assert.Equal(rule.Code, error.Code);
        string pattern = "^" + Place().Replace(Regex.Escape(rule.Text), ".*") + "$";
        Assert.Matches(pattern, error.Message);
        return error;
    }

    // Matches {0} after Regex.Escape has been applied.
    [GeneratedRegex(@"\\\{\d}")]
    private static partial Regex Place();
}

// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;

namespace Swarm.Scheduler.Tests;

/// <summary>Shortens explanations for tests that do not care about resource quantities.</summary>
internal static partial class FailureText
{
    public static string WithoutAmounts(this string text) => Amounts().Replace(text, "$1");

    [GeneratedRegex(@"(insufficient resources on \d+ nodes?):(,? [\w-]+( on \d+ nodes?)? \([^)]*\))+")]
    private static partial Regex Amounts();
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Timeouts of tests. They only end tests that hang. A busy machine can need 20 times as long as an idle machine, so no test has a
/// shorter limit for something that must happen.
/// </summary>
internal static class TestLimits
{
    /// <summary>The limit for one event, for example the start of a node.</summary>
    public static readonly TimeSpan Hang = TimeSpan.FromSeconds(HangSeconds);

    /// <summary><see cref="Hang"/> in seconds.</summary>
    public const int HangSeconds = 300;

    /// <summary>The limit for a program with many steps, for example a build or a demonstration of <c>run.sh</c>.</summary>
    public static readonly TimeSpan LongRun = TimeSpan.FromSeconds(LongRunSeconds);

    /// <summary><see cref="LongRun"/> in seconds.</summary>
    public const int LongRunSeconds = 1800;
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests;

/// <summary>
/// Test timeouts, intended only to catch hangs. A busy machine can be 20 times slower than an idle one, so don't use shorter timeouts for
/// expected events.
/// </summary>
internal static class TestLimits
{
    /// <summary>The timeout for a single event, such as node startup.</summary>
    public static readonly TimeSpan Hang = TimeSpan.FromSeconds(HangSeconds);

    /// <summary><see cref="Hang"/> in seconds.</summary>
    public const int HangSeconds = 300;

    /// <summary>The timeout for a long-running program, such as a build or a <c>run.sh</c> demo.</summary>
    public static readonly TimeSpan LongRun = TimeSpan.FromSeconds(LongRunSeconds);

    /// <summary><see cref="LongRun"/> in seconds.</summary>
    public const int LongRunSeconds = 1800;
}

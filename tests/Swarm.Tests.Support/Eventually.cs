// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Swarm.Tests;

/// <summary>
/// Polls for conditions that have no event to wait on. After <see cref="TestLimits.Hang"/>, it throws an exception that names the unmet
/// condition.
/// </summary>
internal static class Eventually
{
    private static readonly TimeSpan ShortInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(150);

    /// <summary>Polls a condition that involves another process or a request.</summary>
    /// <param name="what">A description of the condition.</param>
    /// <param name="condition">Returns whether the condition is met.</param>
    /// <param name="state">Describes the current state for the timeout message.</param>
    public static Task TrueAsync(string what, Func<Task<bool>> condition, Func<Task<string>>? state = null) =>
        WaitAsync(what, Interval, condition, state ?? (static () => Task.FromResult("")));

    /// <summary>Polls an in-process condition.</summary>
    /// <param name="condition">Returns whether the condition is met.</param>
    /// <param name="state">Describes the current state for the timeout message.</param>
    /// <param name="what">A description of the condition. Defaults to its source text.</param>
    public static Task TrueAsync(
        Func<bool> condition,
        Func<string>? state = null,
        [CallerArgumentExpression(nameof(condition))] string what = ""
    ) => WaitAsync(what, ShortInterval, () => Task.FromResult(condition()), () => Task.FromResult(state?.Invoke() ?? ""));

    private static async Task WaitAsync(string what, TimeSpan interval, Func<Task<bool>> condition, Func<Task<string>> state)
    {
        var watch = Stopwatch.StartNew();
        using var timer = new PeriodicTimer(interval);
        while (!await condition())
        {
            if (watch.Elapsed > TestLimits.Hang)
            {
                throw new TimeoutException($"Condition not met within {TestLimits.HangSeconds} s: {what}.\n{await state()}");
            }

            await timer.WaitForNextTickAsync();
        }
    }
}

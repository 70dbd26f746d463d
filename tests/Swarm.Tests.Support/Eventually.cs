// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using System.Runtime.CompilerServices;

namespace Swarm.Tests;

/// <summary>Waits for results that no event reports. After <see cref="TestLimits.Hang"/>, the error names the missing result.</summary>
internal static class Eventually
{
    private static readonly TimeSpan ShortInterval = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(150);

    /// <summary>Waits for a result of another program, or of a request.</summary>
    /// <param name="what">The expected result.</param>
    /// <param name="condition">Checks whether the result is there.</param>
    /// <param name="state">Describes the current state, for the error.</param>
    public static Task TrueAsync(string what, Func<Task<bool>> condition, Func<Task<string>>? state = null) =>
        WaitAsync(what, Interval, condition, state ?? (static () => Task.FromResult("")));

    /// <summary>Waits for a result in this process.</summary>
    /// <param name="condition">Checks whether the result is there.</param>
    /// <param name="state">Describes the current state, for the error.</param>
    /// <param name="what">The expected result. Default: the code of the condition.</param>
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
                throw new TimeoutException($"This did not happen within {TestLimits.HangSeconds} s: {what}.\n{await state()}");
            }

            await timer.WaitForNextTickAsync();
        }
    }
}

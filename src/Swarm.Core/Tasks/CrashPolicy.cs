// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>The crash-loop thresholds and durations for work that runs in the application's process: replicas, jobs and keys.</summary>
/// <remarks>
/// Work that loses its host becomes a suspect, and restarts on probation. If it keeps losing hosts, it is isolated, and then quarantined.
/// Timestamps are Unix time in milliseconds.
/// </remarks>
public static class CrashPolicy
{
    /// <summary>The number of process crashes after which a job fails or other work is quarantined.</summary>
    public const int MaxCrashes = 3;

    /// <summary>The number of lost hosts after which a suspect is isolated, so that the next crash identifies the culprit.</summary>
    public const int IsolateAfter = MaxCrashes - 1;

    private const uint MaxDoublings = 4;
    private const long RecentMs = 10 * TimeSpan.MillisecondsPerMinute;

    /// <summary>Gets how long a suspect must run without a crash: from 15 seconds to 4 minutes.</summary>
    /// <param name="doublings">Zero, or the latest result of <see cref="ExtendProbation"/>.</param>
    public static TimeSpan GetProbation(uint doublings) => TimeSpan.FromSeconds(15 << (int)Math.Min(doublings, MaxDoublings));

    /// <summary>Gets whether a crash occurred within 10 minutes of now, so that another one is probably related.</summary>
    public static bool IsRecent(long crashMs, long nowMs) => Math.Abs(nowMs - crashMs) < RecentMs;

    /// <summary>Gets the doublings for work that passed its probation and then lost its host. This catches slow crashes.</summary>
    public static uint ExtendProbation(uint doublings, long lastCrashMs, long nowMs) =>
        IsRecent(lastCrashMs, nowMs) ? Math.Min(doublings + 1, MaxDoublings) : 0;

    /// <summary>Gets the duration of the nth consecutive quarantine. It expires, in case the crashes had an outside cause.</summary>
    /// <remarks>The longer the probation, the more likely it overlaps an unrelated crash, so each doubling halves the quarantine.</remarks>
    /// <param name="number">1 for the first quarantine, which lasts 15 minutes. Each later one is four times as long.</param>
    /// <param name="doublings">Zero, or the latest result of <see cref="ExtendProbation"/>.</param>
    /// <returns>A duration between 2 minutes and 1 day.</returns>
    public static TimeSpan GetQuarantine(uint number, uint doublings)
    {
        double minutes = 15 * Math.Pow(4, number - 1.0) / Math.Pow(2, doublings);
        return TimeSpan.FromMinutes(Math.Clamp(Math.Round(minutes), 2, TimeSpan.MinutesPerDay));
    }
}

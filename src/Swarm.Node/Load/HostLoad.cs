// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Hosting;

/// <summary>A sample of this host's load. Use it to shed work, or to tell a slow operation from a stalled process. Immutable.</summary>
/// <remarks>
/// Totals count from the node's start, in steps of about a second. Timestamps come from <see cref="TimeProvider.GetTimestamp"/>. Under a
/// fake clock, nothing is measured.
/// </remarks>
public sealed record HostLoad
{
    internal HostLoad(Overload cause, string problem, LoadSample last)
    {
        Cause = cause;
        Problem = problem;
        Last = last;
    }

    /// <summary>Gets what is overloading the host, or <see cref="Overload.None"/>.</summary>
    public Overload Cause { get; }

    /// <summary>Gets a description of the overload and how to fix it, or an empty string if there is none.</summary>
    public string Problem { get; }

    /// <summary>Gets how long the latest probe waited, or has been waiting, for a thread pool thread.</summary>
    public TimeSpan ThreadPoolDelay => Last.PoolDelay;

    /// <summary>Gets the total time for which the thread pool was starved.</summary>
    public TimeSpan TotalBlocked => Stalls.Blocked;

    /// <summary>Gets the time when the thread pool was last starved, or null if it never was.</summary>
    public long? LastBlockTimestamp => Stalls.LastBlock;

    /// <summary>Gets the total time for which the whole process was paused, for example by the garbage collector or a debugger.</summary>
    public TimeSpan TotalPaused => Stalls.Paused;

    /// <summary>Gets the time when the process resumed from its last pause, or null if it was never paused.</summary>
    public long? LastPauseTimestamp => Stalls.LastPause;

    /// <summary>Gets a description of the last pause and its likely cause, or an empty string if there was none.</summary>
    public string LastPauseReason { get; internal init; } = "";

    internal static HostLoad Healthy { get; } = new(Overload.None, "", default);

    internal bool IsHealthy => Cause == Overload.None;

    internal LoadSample Last { get; init; }

    internal StallTimes Stalls { get; init; }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The crash-loop rules that jobs, keys, leader-only work and replicas share. Pure.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class CrashPolicy
{
    /// <summary>The engine label that identifies the application build of a node.</summary>
    public const string BuildLabel = "swarm.ext.v1.build";

    /// <summary>The number of lost hosts after which a suspect is isolated, so that the next crash identifies the culprit.</summary>
    public const int IsolateAfter = ClaimLimits.MaxDeaths - 1;

    /// <summary>How long a job must run to clear its crash count. Jobs can run out of memory hours after they start.</summary>
    public static readonly TimeSpan StableJobTime = TimeSpan.FromHours(6);

    private const uint MaxDoublings = 4;
    private const long RecentMs = 10 * TimeSpan.MillisecondsPerMinute;

    /// <summary>Gets the number of processes that have died while they held a claim, or may have.</summary>
    public static int CountLostHosts(this Claim claim) =>
        claim.Crashes is { } crashes ? crashes.DeadLeaseIds.Count + crashes.LostLeaseIds.Count : 0;

    /// <summary>Gets how long a suspect must run without a crash: from 15 seconds to 4 minutes.</summary>
    public static TimeSpan GetProbation(uint doublings) => TimeSpan.FromSeconds(15 << (int)Math.Min(doublings, MaxDoublings));

    /// <summary>Gets whether an earlier crash is recent enough to be related to what happens now.</summary>
    public static bool IsRecent(long crashMs, long nowMs) => Math.Abs(nowMs - crashMs) < RecentMs;

    /// <summary>Gets the doublings for work that passed its probation and then lost its host. This catches slow crashes.</summary>
    public static uint ExtendProbation(uint doublings, long lastCrashMs, long nowMs) =>
        IsRecent(lastCrashMs, nowMs) ? Math.Min(doublings + 1, MaxDoublings) : 0;

    /// <summary>Gets the duration of the nth consecutive quarantine. It expires, in case the crashes had an outside cause.</summary>
    /// <remarks>The longer the probation, the more likely it overlaps an unrelated crash, so each doubling halves the quarantine.</remarks>
    public static TimeSpan GetQuarantine(uint number, uint doublings)
    {
        double minutes = 15 * Math.Pow(4, number - 1.0) / Math.Pow(2, doublings);
        return TimeSpan.FromMinutes(Math.Clamp(Math.Round(minutes), 2, TimeSpan.MinutesPerDay));
    }

    /// <summary>Gets the application build of a node. Empty if it is unknown.</summary>
    public static string GetBuild(Node? node) =>
        node?.Description?.Engine?.Labels.GetValueOrDefault(BuildLabel) is { Length: <= ClaimLimits.MaxNameLength } build ? build : "";

    /// <summary>Gets whether a deployment has replaced a build on all nodes that are running or can return.</summary>
    public static bool IsReplaced(string build, IEnumerable<Node> nodes) =>
        build.Length > 0
        && !nodes.Any(node => GetBuild(node) == build && !(node.IsEphemeral() && node.Status?.State == NodeStatus.Types.State.Down));
}

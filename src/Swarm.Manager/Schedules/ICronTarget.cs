// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics.CodeAnalysis;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>What <see cref="NextRunPlan"/> must know about the target of a schedule: a batch job, or the jobs of an application.</summary>
internal interface ICronTarget
{
    /// <summary>Gets the result of <see cref="CronRule.Format"/>, even if this machine cannot read the rule.</summary>
    string Rule { get; }

    bool IsPaused { get; }

    /// <summary>Gets the time from which a new schedule applies. Null means now.</summary>
    DateTimeOffset? ChangedAt { get; }

    /// <summary>Gets whether a run, planned or not, has not ended.</summary>
    bool IsRunning { get; }

    /// <summary>Gets whether no host has the code to run.</summary>
    bool LacksHost { get; }

    /// <summary>Gets the number and the start of the last run. Null if they are unknown.</summary>
    (ulong Number, DateTimeOffset Start)? LastRun { get; }

    ulong NextRunNumber { get; }

    /// <summary>Reads the rule. A zone replaces the time zone of the rule.</summary>
    bool TryReadRule(TimeZoneInfo? zone, [NotNullWhen(true)] out CronRule? rule, [NotNullWhen(false)] out string? error);

    RunPolicy GetPolicy(CronRule rule);

    /// <summary>Gets the end of the last run. The earliest time if it is unknown.</summary>
    DateTimeOffset GetLastEnd(DateTimeOffset now);

    /// <summary>Gets whether a run has ended. The error is null after a success.</summary>
    bool HasEnded(PlannedRun run, out string? error);
}

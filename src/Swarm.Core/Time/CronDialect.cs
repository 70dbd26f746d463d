// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>Selects how a cron expression is interpreted. Schedulers share the syntax, but not always its meaning.</summary>
public enum CronDialect
{
    /// <summary>As in crontab: Sunday is 0 or 7, and if both day fields are restricted, either one can match.</summary>
    Unix,

    /// <summary>As in Hangfire 1.8: Sunday is 0 or 7, and both day fields must match.</summary>
    Hangfire,

    /// <summary>As in Quartz.NET 3: seconds come first, Sunday is 1, one day field is <c>?</c>, and a year can follow.</summary>
    Quartz,
}

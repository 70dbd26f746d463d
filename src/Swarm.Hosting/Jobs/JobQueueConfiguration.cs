// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Swarm.Core;
using static Swarm.Hosting.ConfigurationValues;

namespace Swarm.Hosting;

/// <summary>The keys of <see cref="JobQueueOptions"/> in a configuration.</summary>
internal static class JobQueueConfiguration
{
    public static readonly ConfigurationReader<JobQueueOptions> Reader = new(
        new(StringComparer.OrdinalIgnoreCase)
        {
            ["Concurrency"] = static (options, key) => options.Concurrency = ReadNumber(key),
            ["FailedRetention"] = static (options, key) => options.FailedRetention = IsEmpty(key) ? null : ReadTime(key),
            ["KeepsArgumentsInHistory"] = static (options, key) => options.KeepsArgumentsInHistory = ReadSwitch(key),
            ["MaxJobs"] = static (options, key) => options.MaxJobs = ReadNumber(key),
            ["Retention"] = static (options, key) => options.Retention = ReadTime(key),
            ["ShutdownGrace"] = static (options, key) => options.ShutdownGrace = ReadTime(key),
            ["Timeout"] = static (options, key) => options.Timeout = IsEmpty(key) ? null : ReadTime(key),
            ["UsesOwnThreads"] = static (options, key) => options.UsesOwnThreads = ReadSwitch(key),
            ["Limits:PerPartition"] = static (options, key) => options.Limits.PerPartition = IsEmpty(key) ? null : ReadNumber(key),
            ["Limits:Rate"] = static (options, key) => options.Limits.Rate = ReadRate(key),
            ["Limits:RatePerPartition"] = static (options, key) => options.Limits.RatePerPartition = ReadRate(key),
            ["Limits:Total"] = static (options, key) => options.Limits.Total = IsEmpty(key) ? null : ReadNumber(key),
            ["Retry:Delay"] = static (options, key) => options.Retry.Delay = ReadTime(key),
            ["Retry:Delays"] = static (options, key) => options.Retry.Delays = [.. ReadList(key).Select(text => ParseTime(key, text))],
            ["Retry:MaxDelay"] = static (options, key) => options.Retry.MaxDelay = ReadTime(key),
            ["Retry:MaxRetries"] = static (options, key) => options.Retry.MaxRetries = ReadNumber(key),
            ["Retry:UseJitter"] = static (options, key) => options.Retry.UseJitter = ReadSwitch(key),
        }
    );

    private static bool IsEmpty(IConfigurationSection key) => ReadText(key).Length == 0;

    private static JobRate? ReadRate(IConfigurationSection key)
    {
        if (IsEmpty(key))
        {
            return null;
        }

        return
            ReadText(key).Split('/') is [var number, var time]
            && int.TryParse(number, CultureInfo.InvariantCulture, out int count)
            && count > 0
            && GoDuration.TryParse(time, out TimeSpan period)
            ? new JobRate(count, period)
            : throw Invalid(key, "must be a rate such as 5/1s or 100/1m");
    }
}

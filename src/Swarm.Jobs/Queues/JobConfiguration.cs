// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Swarm.Core;
using Swarm.Hosting;
using static Swarm.Hosting.ConfigurationReader;

namespace Swarm.Jobs;

/// <summary>The configuration keys of <see cref="JobOptions"/> and <see cref="JobQueueOptions"/>.</summary>
internal static class JobConfiguration
{
    private static readonly Dictionary<string, Action<JobQueueOptions, IConfigurationSection>> QueueSetters = new()
    {
        ["Concurrency"] = static (options, key) => options.Concurrency = ReadInt32(key),
        ["Limits:MaxConcurrencyPerPartition"] = static (options, key) =>
            options.Limits.MaxConcurrencyPerPartition = IsEmpty(key) ? null : ReadInt32(key),
        ["Limits:Rate"] = static (options, key) => options.Limits.Rate = ReadRate(key),
        ["Limits:RatePerPartition"] = static (options, key) => options.Limits.RatePerPartition = ReadRate(key),
        ["Limits:MaxConcurrency"] = static (options, key) => options.Limits.MaxConcurrency = IsEmpty(key) ? null : ReadInt32(key),
    };

    private static readonly Dictionary<string, Action<JobOptions, IConfigurationSection>> JobSetters = new()
    {
        ["Queue"] = static (options, key) => options.Queue = ReadString(key),
        ["FormerNames"] = static (options, key) => options.FormerNames = ReadNames(key),
        ["MaxConcurrency"] = static (options, key) => options.MaxConcurrency = IsEmpty(key) ? null : ReadInt32(key),
        ["Priority"] = static (options, key) => options.Priority = ReadInt32(key),
        ["FailedRetention"] = static (options, key) => options.FailedRetention = IsEmpty(key) ? null : ReadDuration(key),
        ["KeepArgumentsInHistory"] = static (options, key) => options.KeepArgumentsInHistory = ReadBoolean(key),
        ["MaxJobs"] = static (options, key) => options.MaxJobs = ReadInt32(key),
        ["Retention"] = static (options, key) => options.Retention = ReadDuration(key),
        ["ShutdownGrace"] = static (options, key) => options.ShutdownGrace = ReadDuration(key),
        ["Timeout"] = static (options, key) => options.Timeout = IsEmpty(key) ? null : ReadDuration(key),
        ["UseDedicatedThreads"] = static (options, key) => options.UseDedicatedThreads = ReadBoolean(key),
        ["Retry:Delay"] = static (options, key) => options.Retry.Delay = ReadDuration(key),
        ["Retry:Delays"] = static (options, key) => options.Retry.Delays = ReadDurations(key),
        ["Retry:MaxDelay"] = static (options, key) => options.Retry.MaxDelay = ReadDuration(key),
        ["Retry:MaxRetries"] = static (options, key) => options.Retry.MaxRetries = ReadInt32(key),
        ["Retry:UseJitter"] = static (options, key) => options.Retry.UseJitter = ReadBoolean(key),
    };

    public static void Bind(IConfiguration section, JobQueueOptions options) => ConfigurationReader.Bind(section, options, QueueSetters);

    public static void Bind(IConfiguration section, JobOptions options) => ConfigurationReader.Bind(section, options, JobSetters);

    private static bool IsEmpty(IConfigurationSection key) => ReadString(key).Length == 0;

    private static string[] ReadNames(IConfigurationSection key) =>
        [
            .. key.GetChildren()
                .DefaultIfEmpty(key)
                .SelectMany(static item =>
                    ReadString(item).Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)
                ),
        ];

    private static JobRate? ReadRate(IConfigurationSection key)
    {
        if (IsEmpty(key))
        {
            return null;
        }

        return
            ReadString(key).Split('/') is [var number, var time]
            && int.TryParse(number, CultureInfo.InvariantCulture, out int count)
            && count > 0
            && GoDuration.TryParse(time, out TimeSpan period)
            ? new JobRate(count, period)
            : throw Invalid(key, "must be a rate such as 5/1s or 100/1m");
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;
using Swarm.Hosting;
using static Swarm.Hosting.ConfigurationReader;

namespace Swarm.Jobs;

/// <summary>Configures the lease under which a host holds its jobs, keys, locks and leader-only work. Not thread-safe.</summary>
/// <remarks>Use <c>services.Configure</c>, or the node's <c>Leases</c> configuration section. Validated when the host starts.</remarks>
public sealed class LeaseOptions
{
    internal const long DefaultStorageBytes = 128 * ClaimSpace.Mebibyte;
    internal const long LowestStorageBytes = ClaimSpace.Mebibyte;
    internal const long HighestStorageBytes = 1280 * ClaimSpace.Mebibyte;

    private static readonly TimeSpan MinDuration = TimeSpan.FromSeconds(6);

    private static readonly Dictionary<string, Action<LeaseOptions, IConfigurationSection>> Setters = new()
    {
        [nameof(Duration)] = static (options, key) => options.Duration = ReadDuration(key),
        [nameof(LongJobDuration)] = static (options, key) => options.LongJobDuration = ReadDuration(key),
        [nameof(MaxStorageBytes)] = static (options, key) => options.MaxStorageBytes = ReadInt64(key),
        [nameof(MinFencingToken)] = static (options, key) => options.MinFencingToken = ReadInt64(key),
    };

    private long? _maxStorageBytes;

    /// <summary>
    /// Gets or sets how long other hosts wait before taking over a failed host's work. If no manager responds for two thirds of this
    /// time, the work is asked to stop, and then has one fifth of this time to finish.
    /// </summary>
    /// <value>Default: 6 s. From 6 s to 15 s. Each host can use a different value.</value>
    public TimeSpan Duration { get; set; } = MinDuration;

    /// <summary>
    /// Gets or sets the <see cref="Duration"/> for jobs that have run for 10 s. They keep running without a manager for two thirds of
    /// this time. If their host really is lost, they wait the full time before running again.
    /// </summary>
    /// <value>Default: 45 s. From <see cref="Duration"/> to 1 hour.</value>
    public TimeSpan LongJobDuration { get; set; } = TimeSpan.FromSeconds(45);

    /// <summary>
    /// Gets or sets how many bytes the whole cluster can store for jobs, results, schedules, keys, locks and history. Managers keep this
    /// data in memory, so more of it means longer garbage collection pauses. Raise <see cref="Duration"/> in proportion, because a pause of
    /// more than half that time can cost a host its lease.
    /// </summary>
    /// <value>
    /// Default: 128 MiB, or proportionally less in a container with less than one CPU, down to 32 MiB. From 1 MiB to 1,280 MiB. The highest
    /// value among running hosts applies, if manager memory allows.
    /// </value>
    public long MaxStorageBytes
    {
        get => GetStorageBytes(cpuLimit: null);
        set => _maxStorageBytes = value;
    }

    /// <summary>
    /// Gets or sets the lowest fencing token for the whole cluster. If all state is lost, tokens restart from the clock, so set this if
    /// a fast clock left a higher token in your database.
    /// </summary>
    /// <value>Default: 0. From 0 to 2^62. Tokens stay above it after you remove the option.</value>
    public long MinFencingToken { get; set; }

    // A CPU limit stretches garbage collection pauses, like all other work.
    internal long GetStorageBytes(double? cpuLimit) => _maxStorageBytes ?? (long)(DefaultStorageBytes * Math.Clamp(cpuLimit ?? 1, 0.25, 1));

    internal void Bind(IConfiguration section) => ConfigurationReader.Bind(section, this, Setters);

    internal sealed class Validator : IValidateOptions<LeaseOptions>
    {
        public ValidateOptionsResult Validate(string? name, LeaseOptions options)
        {
            if (options.Duration < MinDuration || options.Duration > ClaimLimits.MaxLeaseDuration)
            {
                return ValidateOptionsResult.Fail("LeaseOptions.Duration must be between 6 and 15 seconds");
            }

            if (options.LongJobDuration < options.Duration || options.LongJobDuration > ClaimLimits.MaxLongLeaseDuration)
            {
                return ValidateOptionsResult.Fail("LeaseOptions.LongJobDuration must be between Duration and 1 hour");
            }

            if (options.MaxStorageBytes is < LowestStorageBytes or > HighestStorageBytes)
            {
                return ValidateOptionsResult.Fail("LeaseOptions.MaxStorageBytes must be between 1 MiB and 1,280 MiB");
            }

            return options.MinFencingToken is >= 0 and <= ClaimLimits.MaxMinFencingToken
                ? ValidateOptionsResult.Success
                : ValidateOptionsResult.Fail("LeaseOptions.MinFencingToken must be between 0 and 2^62");
        }
    }
}

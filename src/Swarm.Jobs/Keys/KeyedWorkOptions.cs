// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Options for work that was added with <c>AddKeyedWork</c>. They are named options, with the name of the work. Not thread-safe.</summary>
public sealed class KeyedWorkOptions
{
    /// <summary>Gets or sets the number of fixed keys: "0", "1" and so on. <see cref="ShardKey.Of"/> finds the shard of an item.</summary>
    /// <value>Default: 0, so the application adds and removes keys. At most 10,000. To change the number, use a new name for the work.</value>
    public int Shards { get; set; }

    /// <summary>Gets or sets how many keys start on one host at the same time. A key is starting until its <c>StartAsync</c> has returned.</summary>
    /// <value>Default: 64. At least 1. After 30 s, a key that is still starting no longer counts, and the health check reports it.</value>
    /// <remarks>The rate of starts also follows the load of the host.</remarks>
    public int MaxStarting { get; set; } = 64;

    /// <summary>Gets or sets the delay after the first exception of a key. It doubles with each failure in a row (exponential backoff).</summary>
    /// <value>Default: 1 s. From 1 ms to <see cref="MaxRestartDelay"/>.</value>
    public TimeSpan RestartDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or sets the longest delay after an exception.</summary>
    /// <value>Default: 1 minute. At most 366 days.</value>
    public TimeSpan MaxRestartDelay { get; set; } = TimeSpan.FromMinutes(1);

    internal void Validate(string work)
    {
        ClaimArguments.CheckOption(this, work, Shards, 0, ClaimLimits.MaxShards);
        ClaimArguments.CheckOption(this, work, MaxStarting, 1, int.MaxValue);
        ClaimArguments.CheckOption(this, work, RestartDelay, TimeSpan.FromMilliseconds(1), ClaimLimits.MaxDelay);
        ClaimArguments.CheckOption(this, work, MaxRestartDelay, RestartDelay, ClaimLimits.MaxDelay);
    }
}

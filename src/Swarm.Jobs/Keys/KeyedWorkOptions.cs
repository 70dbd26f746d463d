// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Options for work registered with <c>AddKeyedWork</c>. These are named options, keyed by work name. Not thread-safe.</summary>
public sealed class KeyedWorkOptions
{
    /// <summary>
    /// Gets or sets the number of fixed keys ("0", "1" and so on). Use <see cref="ShardKey.Of"/> to map an item to its shard.
    /// </summary>
    /// <value>
    /// Default: 0, which lets the application add and remove keys. At most 10,000. To change the shard count, rename the work.
    /// </value>
    public int Shards { get; set; }

    /// <summary>
    /// Gets or sets how many keys can be starting concurrently on one host. A key counts until its <c>StartAsync</c> completes.
    /// </summary>
    /// <value>Default: 64. At least 1. After 30 s, a key that is still starting no longer counts, and the health check reports it.</value>
    /// <remarks>The start rate also adapts to the host's load.</remarks>
    public int MaxStarting { get; set; } = 64;

    /// <summary>Gets or sets the restart delay after a key's first failure. It doubles with each consecutive failure.</summary>
    /// <value>Default: 1 s. From 1 ms to <see cref="MaxRestartDelay"/>.</value>
    public TimeSpan RestartDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>Gets or sets the maximum restart delay.</summary>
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

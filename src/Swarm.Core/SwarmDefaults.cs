// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Core;

/// <summary>Cluster defaults and limits. Settings that also exist in SwarmKit have the same values.</summary>
public static partial class SwarmDefaults
{
    /// <summary>The name of the singleton cluster object.</summary>
    public const string ClusterName = "default";

    /// <summary>How long a task is given to stop before it is killed.</summary>
    public static readonly TimeSpan StopGracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>The delay between a task's exit and its restart.</summary>
    public static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);

    /// <summary>The number of finished tasks to keep for each slot, or for each node of a global service.</summary>
    public const long TaskHistoryRetentionLimit = 5;

    /// <summary>How long a replacement waits for the old task to stop.</summary>
    public static readonly TimeSpan OldTaskStopTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long an update monitors a new task for failures.</summary>
    public static readonly TimeSpan UpdateMonitor = TimeSpan.FromSeconds(5);

    /// <summary>The maximum size of a gRPC message, in bytes.</summary>
    public const int MaxMessageSize = 4 * 1024 * 1024;

    /// <summary>The default network driver, whose networks span nodes.</summary>
    public const string NetworkDriver = "overlay";

    /// <summary>The default IP address management (IPAM) driver, and the only one that managers accept.</summary>
    public const string IpamDriver = "default";

    /// <summary>The templating driver that expands secrets and configs as Go templates.</summary>
    public const string TemplateDriver = "golang";

    /// <summary>The longest delay that <see cref="ServiceBuilder.StopDelay"/> accepts: 5 minutes.</summary>
    public static readonly TimeSpan MaxStopDelay = TimeSpan.FromMinutes(5);

    /// <summary>The longest delay that <see cref="ServiceBuilder.RestartWithBackoff"/> accepts: 1 day.</summary>
    public static readonly TimeSpan MaxRestartBackoff = TimeSpan.FromDays(1);

    /// <summary>The default permissions of a secret or config file in a container: 0444, readable by all users.</summary>
    public const uint SecretFileMode = 0x124;

    /// <summary>Creates the default file settings for a secret or config: owned by root, with <see cref="SecretFileMode"/>.</summary>
    public static FileTarget CreateFileTarget(string name) =>
        new()
        {
            Name = name,
            Uid = "0",
            Gid = "0",
            Mode = SecretFileMode,
        };
}

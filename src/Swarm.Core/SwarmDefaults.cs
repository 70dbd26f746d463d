// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Defaults and limits that several packages use. The values are the same as in SwarmKit.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static partial class SwarmDefaults
{
    /// <summary>The name of the cluster object. There is only one.</summary>
    public const string ClusterName = "default";

    /// <summary>The time that a task has to stop before it is killed.</summary>
    public static readonly TimeSpan StopGracePeriod = TimeSpan.FromSeconds(10);

    /// <summary>The time from the end of a task to its restart.</summary>
    public static readonly TimeSpan RestartDelay = TimeSpan.FromSeconds(5);

    /// <summary>The number of finished tasks to keep for each slot, or for each node of a global service.</summary>
    public const long TaskHistoryRetentionLimit = 5;

    /// <summary>How long a replacement waits for the old task to stop.</summary>
    public static readonly TimeSpan OldTaskStopTimeout = TimeSpan.FromMinutes(1);

    /// <summary>How long an update monitors a new task for failures.</summary>
    public static readonly TimeSpan UpdateMonitor = TimeSpan.FromSeconds(5);

    /// <summary>The maximum size of a gRPC message, in bytes.</summary>
    public const int MaxMessageSize = 4 * 1024 * 1024;

    /// <summary>
    /// The label of a pending task that has the reason for programs: <c>REASON</c> or <c>REASON=NODES</c>. Several reasons are separated by
    /// commas. The status of the task has the reason as a text for people.
    /// </summary>
    public const string WaitingLabel = "swarm.ext.v1.waiting";
}

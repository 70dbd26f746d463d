// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Jobs;

/// <summary>Describes why a job, key or lock is waiting. Thread-safe.</summary>
public static class WaitReasons
{
    /// <summary>Gets a phrase to follow "waits for", or an empty string if there is no reason.</summary>
    public static string Describe(WaitReason reason) =>
        reason switch
        {
            WaitReason.Delay => "the end of its delay",
            WaitReason.RetryDelay => "its next attempt",
            WaitReason.Paused => "the end of the pause",
            WaitReason.Group => "the earlier ones of its group",
            WaitReason.NoHost => "a host that has its code",
            WaitReason.NoReadyHost => "a host that has started, and is active",
            WaitReason.NoCapacity => "a free place (Concurrency)",
            WaitReason.NoSpace => "space, which the results of ended jobs use (Retention)",
            WaitReason.Quorum => "a cluster that can lose a manager, because it may have ended its last host",
            WaitReason.Quarantined => "the end of other suspects, because it may have ended its last host",
            WaitReason.LostHosts => "the return or removal of its three lost hosts, or for a retry",
            WaitReason.Limit => "room in the limits of its queue, partition or kind (Limits, MaxConcurrency)",
            WaitReason.Predecessor => "the success of the job that it follows",
            WaitReason.Batch => "the end of its batch",
            _ => "",
        };
}

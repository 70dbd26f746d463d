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
            WaitReason.Delay => "its delay to elapse",
            WaitReason.RetryDelay => "its next attempt",
            WaitReason.Paused => "the pause to be lifted",
            WaitReason.Group => "earlier entries in its group",
            WaitReason.NoHost => "a host that can run it",
            WaitReason.NoReadyHost => "a host that is ready and active",
            WaitReason.NoCapacity => "free capacity (Concurrency)",
            WaitReason.NoSpace => "storage space used by the results of finished jobs (Retention)",
            WaitReason.Quorum => "the cluster to be able to lose a manager, because it may have crashed its last host",
            WaitReason.Quarantined => "other suspects to finish, because it may have crashed its last host",
            WaitReason.LostHosts => "its three lost hosts to return or be removed, or a manual retry",
            WaitReason.Limit => "room under its queue, partition or kind limits (Limits, MaxConcurrency)",
            WaitReason.Predecessor => "its predecessor to succeed",
            WaitReason.Batch => "its batch to complete",
            _ => "",
        };
}

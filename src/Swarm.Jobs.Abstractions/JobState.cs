// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The state of a job. Future versions may add values.</summary>
public enum JobState
{
    /// <summary>The job is waiting for its first or next attempt. See <c>JobInfo.WaitReason</c>.</summary>
    Waiting,

    /// <summary>An attempt is in progress.</summary>
    Running,

    /// <summary>The final attempt failed. The job is retained so that you can retry or delete it.</summary>
    Failed,

    /// <summary>The handler completed successfully.</summary>
    Succeeded,

    /// <summary>The job was canceled before its handler completed.</summary>
    Canceled,
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The states of a job. Later versions can add more.</summary>
public enum JobState
{
    /// <summary>It has not started, or waits for its next attempt. <c>JobInfo.WaitReason</c> says why.</summary>
    Waiting,

    /// <summary>A host runs an attempt.</summary>
    Running,

    /// <summary>Its last attempt has failed. It stays until you retry or delete it.</summary>
    Failed,

    /// <summary>Its handler has returned.</summary>
    Succeeded,

    /// <summary>It was canceled before its handler had returned.</summary>
    Canceled,
}

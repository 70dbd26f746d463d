// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Ext;

namespace Swarm.Core.Internal;

/// <summary>What can wait for the end of a job. Thread-safe.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClaimDependents
{
    /// <summary>Gets whether no group, batch, schedule or other job waits for the end of a job.</summary>
    public static bool IsIndependent(this Claim job) => job is { Group: "", Batch: "", HasFollowers: false, Next: null, Planned: null };
}

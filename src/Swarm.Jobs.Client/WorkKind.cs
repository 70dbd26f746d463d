// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The kinds of exclusive work that an application can run.</summary>
public enum WorkKind
{
    /// <summary>Queued jobs, each run by one host.</summary>
    Job,

    /// <summary>A set of keys, each owned by one host.</summary>
    Keyed,

    /// <summary>Work that runs on one host at a time.</summary>
    LeaderOnly,

    /// <summary>Cluster-wide locks.</summary>
    Lock,
}

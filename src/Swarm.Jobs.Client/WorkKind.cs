// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The kinds of exclusive work inside applications.</summary>
public enum WorkKind
{
    /// <summary>A queue of jobs. One host runs each job.</summary>
    Job,

    /// <summary>A set of keys. One host owns each key.</summary>
    Keyed,

    /// <summary>Work that runs on one host at a time.</summary>
    LeaderOnly,

    /// <summary>The locks of the cluster.</summary>
    Lock,
}

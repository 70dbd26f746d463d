// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>The priorities of jobs. A job starts only if no job of its queue with a higher priority can start.</summary>
public enum JobPriority
{
    /// <summary>It starts after the others.</summary>
    Low = -1,

    /// <summary>The default.</summary>
    Normal = 0,

    /// <summary>It starts before the others.</summary>
    High = 1,
}

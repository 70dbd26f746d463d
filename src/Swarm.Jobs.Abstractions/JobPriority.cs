// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Jobs;

/// <summary>Specifies a job's priority. A job starts only when no higher-priority job in its queue can start.</summary>
public enum JobPriority
{
    /// <summary>The job starts after normal- and high-priority jobs.</summary>
    Low = -1,

    /// <summary>The default.</summary>
    Normal = 0,

    /// <summary>The job starts before normal- and low-priority jobs.</summary>
    High = 1,
}

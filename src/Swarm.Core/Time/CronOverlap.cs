// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Core;

/// <summary>The ways to handle a planned run while the previous run has not ended.</summary>
public enum CronOverlap
{
    /// <summary>The planned run is skipped.</summary>
    Skip,

    /// <summary>The planned run starts when the previous run has ended. If the next planned time comes first, only that one waits.</summary>
    Wait,

    /// <summary>The previous run is stopped, and the planned run starts.</summary>
    Replace,
}

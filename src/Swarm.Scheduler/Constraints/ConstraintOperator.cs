// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>The operators of constraints.</summary>
public enum ConstraintOperator
{
    /// <summary>"==": the values must be equal, without regard to case.</summary>
    Equal,

    /// <summary>"!=": the values must be different.</summary>
    NotEqual,
}

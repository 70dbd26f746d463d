// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Specifies the comparison in a placement constraint.</summary>
public enum ConstraintOperator
{
    /// <summary>"==": the values must be equal, ignoring case.</summary>
    Equal,

    /// <summary>"!=": the values must be different.</summary>
    NotEqual,
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>The verdict of the checker. Only <see cref="Linearizable"/> is a success.</summary>
internal enum LinearizabilityVerdict
{
    /// <summary>There was no result within the limits. This is not a success.</summary>
    GaveUp,

    /// <summary>There is an order that explains all responses.</summary>
    Linearizable,

    /// <summary>No order explains all responses.</summary>
    NotLinearizable,
}

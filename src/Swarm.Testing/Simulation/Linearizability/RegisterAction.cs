// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <summary>The kind of an operation on a register.</summary>
internal enum RegisterAction
{
    /// <summary>Returns the value.</summary>
    Read,

    /// <summary>Sets the value.</summary>
    Write,

    /// <summary>Sets the value if the register has the expected value. Returns whether the value was set.</summary>
    CompareAndSet,
}

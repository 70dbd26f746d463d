// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>The ways in which an application keeps a thread of the pool.</summary>
public enum BlockMode
{
    /// <summary>The thread sleeps, as in a synchronous call of a database.</summary>
    Sleep,

    /// <summary>The thread waits for the result of a task. The pool notices this, and adds threads faster.</summary>
    Result,

    /// <summary>The thread computes.</summary>
    Cpu,
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Overload.Host;

/// <summary>The ways in which an application ties up a thread pool thread.</summary>
public enum BlockMode
{
    /// <summary>The thread sleeps, as in a synchronous database call.</summary>
    Sleep,

    /// <summary>The thread blocks on a task's result. The pool detects this and adds threads faster.</summary>
    Result,

    /// <summary>The thread does CPU-bound work.</summary>
    Cpu,
}

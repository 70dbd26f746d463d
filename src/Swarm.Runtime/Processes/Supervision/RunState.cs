// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Runtime.Process;

/// <summary>The states of a <see cref="ProcessRun"/>.</summary>
internal enum RunState
{
    New,
    Prepared,
    Starting,
    Running,
    Ended,
    Removed,
}

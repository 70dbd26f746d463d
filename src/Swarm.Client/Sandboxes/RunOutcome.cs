// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Client;

/// <summary>Why a run, a command or a sandbox is no longer running.</summary>
public enum RunOutcome
{
    /// <summary>The program exited, with any exit code.</summary>
    Exited,

    /// <summary>The program was killed because it exceeded its timeout.</summary>
    TimedOut,

    /// <summary>The program was killed because it exceeded its memory limit.</summary>
    /// <remarks>
    /// The kernel counts these kills per container, so a command that fails after one has this outcome and its own exit code, even if the
    /// victim belonged to a concurrent command.
    /// </remarks>
    OutOfMemory,

    /// <summary>The program could not be started, for example because its image is missing or no node had room for it.</summary>
    /// <remarks>This includes a Docker Engine that stays down until <c>StartTimeout</c>.</remarks>
    FailedToStart,

    /// <summary>
    /// The program was canceled or removed, it expired, its node was drained, or its node did not confirm the start in time.
    /// </summary>
    Canceled,

    /// <summary>The node rebooted, was removed or stayed down. The program may have run in part or in full.</summary>
    /// <remarks>
    /// This is also the outcome if someone else stops the container, or Docker restarts without live restore. The output is then truncated
    /// to what the node had stored.
    /// </remarks>
    NodeLost,
}

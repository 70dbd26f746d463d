// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Runtime;

/// <summary>
/// A controller whose commands survive a restart of the agent. Without it, sandboxes run commands through <see cref="ITaskExecSource"/>,
/// and a restart reports them as lost.
/// </summary>
public interface ITaskCommandSource
{
    /// <summary>Starts a program without a terminal, like <see cref="ITaskExecSource.StartExecAsync"/>.</summary>
    /// <param name="start">The program. Do not modify it.</param>
    /// <param name="input">The whole standard input, followed by end-of-file.</param>
    /// <param name="maxOutputBytes">
    /// How many bytes of each stream the agent keeps. Output beyond this limit plus one byte can be discarded.
    /// </param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The command, which the caller disposes.</returns>
    /// <exception cref="TaskControllerException">The task is not running, or the program cannot start.</exception>
    Task<ITaskCommand> StartCommandAsync(
        ExecStart start,
        ReadOnlyMemory<byte> input,
        long maxOutputBytes,
        CancellationToken cancellationToken = default
    );

    /// <summary>Finds a command that an earlier controller of this task started. It may have exited since.</summary>
    /// <param name="id">The command's <see cref="ITaskCommand.Id"/>.</param>
    /// <param name="cancellationToken">Cancels the search.</param>
    /// <returns>The command, which the caller disposes, or null if nothing is known about it.</returns>
    Task<ITaskCommand?> FindCommandAsync(string id, CancellationToken cancellationToken = default);
}

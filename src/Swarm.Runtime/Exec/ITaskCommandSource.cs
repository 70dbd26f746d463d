// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Runtime;

/// <summary>
/// A controller whose commands survive a restart of the agent. Without it, sandboxes run commands through <see cref="ITaskExecSource"/>,
/// and a restart reports them as lost.
/// </summary>
public interface ITaskCommandSource
{
    /// <summary>
    /// Gets whether commands implement <see cref="IProgramControl"/>, and can have open input and a terminal. If not, the agent runs such
    /// commands through <see cref="ITaskExecSource"/>.
    /// </summary>
    bool IsInteractive => false;

    /// <summary>
    /// Gets whether the task has begun to stop by itself. A sandbox's new commands then wait for its resume. Must be thread-safe.
    /// </summary>
    bool IsStopping => false;

    /// <summary>Starts a program, like <see cref="ITaskExecSource.StartExecAsync"/>.</summary>
    /// <param name="start">
    /// The command. Its ID is unique within the task. Output beyond its limit plus one byte can be discarded, and the agent enforces its
    /// timeout if the executor doesn't. Do not modify it.
    /// </param>
    /// <param name="input">The whole standard input, followed by end-of-file. Empty if the input stays open.</param>
    /// <param name="cancellationToken">Cancels the start.</param>
    /// <returns>The command, which the caller disposes.</returns>
    /// <exception cref="TaskControllerException">The task is not running, or the program cannot start.</exception>
    Task<ITaskCommand> StartCommandAsync(CommandStart start, ReadOnlyMemory<byte> input, CancellationToken cancellationToken = default);

    /// <summary>Finds a command that an earlier controller of this task started. It may have exited since.</summary>
    /// <param name="id">The command's <see cref="ITaskCommand.Id"/>, or the ID in its request if the agent stopped during the start.</param>
    /// <param name="input">The command's input, in case the executor hasn't delivered all of it.</param>
    /// <param name="cancellationToken">Cancels the search.</param>
    /// <returns>The command, which the caller disposes, or null if nothing is known about it.</returns>
    Task<ITaskCommand?> FindCommandAsync(string id, ReadOnlyMemory<byte> input, CancellationToken cancellationToken = default);

    /// <summary>
    /// Asks all of a sandbox's programs to exit, and waits for at most its grace period. The agent calls this at a suspension, before it
    /// kills the remaining commands and shuts the task down.
    /// </summary>
    Task StopProgramsAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
}

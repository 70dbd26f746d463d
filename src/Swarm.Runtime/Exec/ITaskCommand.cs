// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>A program in a task that keeps running when this object is disposed. Different methods can be called concurrently.</summary>
public interface ITaskCommand : IAsyncDisposable
{
    /// <summary>Gets the executor's identifier for the command, which the agent stores.</summary>
    string Id { get; }

    /// <inheritdoc cref="ITaskAttachSource.RunTime"/>
    TimeSpan? RunTime => null;

    /// <inheritdoc cref="ITaskAttachSource.Usage"/>
    TaskResourceUsage? Usage => null;

    /// <summary>Reads the output from its first byte. Call it once.</summary>
    /// <param name="cancellationToken">Stops reading.</param>
    /// <returns>
    /// Chunks of up to 32 KiB. The sequence completes after the program exits, and throws if some of the output is unavailable.
    /// </returns>
    IAsyncEnumerable<ExecChunk> ReadOutputAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits for the program to exit. Read the output first. Processes that it left in the background keep running.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The exit code, or 128 plus the number of the signal that killed it.</returns>
    /// <exception cref="TaskExitException">The program ran out of memory, or its task stopped or was lost.</exception>
    Task<int> WaitAsync(CancellationToken cancellationToken = default);

    /// <summary>Kills the program and its child processes. Does nothing if it has exited.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the signal has been sent.</returns>
    Task KillAsync(CancellationToken cancellationToken = default);

    /// <summary>Discards the output and the result, which the agent has stored.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    Task ReleaseAsync(CancellationToken cancellationToken = default) => Task.CompletedTask;
}

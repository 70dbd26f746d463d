// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Runtime;

/// <summary>
/// A program started inside a running task. Different methods can be called concurrently, but calls to the same method must not overlap. No
/// method blocks the calling thread. After a call is canceled, the only valid operation is disposal.
/// </summary>
/// <remarks>
/// If the program is still running, <see cref="IAsyncDisposable.DisposeAsync"/> closes its terminal, sends SIGHUP and kills it if it has
/// not exited after 2 seconds. Other processes in its session are terminated with it.
/// </remarks>
public interface ITaskExec : IAsyncDisposable
{
    /// <summary>Writes to standard input or the terminal, waiting if the program is not reading.</summary>
    /// <param name="data">The data to write. Do not modify it until the call completes.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the data is written or the program has closed its input.</returns>
    Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default);

    /// <summary>Closes standard input, or sends the EOF character (Ctrl-D) if the program has a terminal.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the input is closed.</returns>
    Task CloseInputAsync(CancellationToken cancellationToken = default);

    /// <summary>Resizes the terminal. Does nothing if the program has no terminal or has exited.</summary>
    /// <param name="size">The new size.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the terminal is resized.</returns>
    Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default);

    /// <summary>Reads the next chunk of output, up to 32 KiB. If output is not read, the program blocks once its buffer fills.</summary>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The next chunk, or null at the end of the output.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The connection to the program was lost.</exception>
    Task<ExecChunk?> ReadOutputAsync(CancellationToken cancellationToken = default);

    /// <summary>Waits for the program to exit. Drain the output first, or the program may block on a full buffer.</summary>
    /// <param name="cancellationToken">Cancels the wait. The program keeps running.</param>
    /// <returns>The exit code, or 128 plus the signal number if the program was killed by a signal.</returns>
    /// <exception cref="Swarm.Core.SwarmException">The connection to the program was lost.</exception>
    Task<int> WaitAsync(CancellationToken cancellationToken = default);
}

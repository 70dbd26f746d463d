// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;

namespace Swarm.Runtime;

/// <summary>Interacts with a running command or run. Calls can overlap, and do nothing once the program has exited.</summary>
public interface IProgramControl
{
    /// <summary>Writes to standard input or the terminal, and waits while the program is not reading.</summary>
    /// <param name="writeId">Identifies a client's write. A retry repeats it from offset 0, and must not deliver any byte twice.</param>
    /// <param name="offset">The position of <paramref name="data"/> in that write.</param>
    /// <param name="data">The data. Do not modify it until the call completes.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="Core.SwarmException">The input is closed (FailedPrecondition).</exception>
    Task WriteInputAsync(long writeId, long offset, ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="ITaskExec.CloseInputAsync"/>
    Task CloseInputAsync(CancellationToken cancellationToken = default);

    /// <summary>Sends a signal to the program's process group.</summary>
    /// <param name="signal">The signal's number on Linux.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    Task SignalAsync(int signal, CancellationToken cancellationToken = default);

    /// <inheritdoc cref="ITaskExec.ResizeAsync"/>
    Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default);
}

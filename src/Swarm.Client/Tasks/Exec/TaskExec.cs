// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// A process started in a task by <see cref="TaskOperations.ExecAsync"/>. Disposing it terminates the process. Thread-safe, but the output
/// supports only one reader.
/// </summary>
public class TaskExec : IAsyncDisposable
{
    private bool _inputEnded;

    private TaskExec(TaskChannel channel) => Channel = channel;

    /// <summary>Creates an instance for unit tests. Override every member that the test uses.</summary>
    protected TaskExec() { }

    /// <summary>
    /// Gets the exit code, or null until <see cref="ReadOutputAsync"/> completes. A process killed by a signal reports 128 plus the signal
    /// number.
    /// </summary>
    public virtual int? ExitCode { get; private set; }

    private TaskChannel Channel => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Writes to standard input or the terminal.</summary>
    /// <param name="data">The bytes to write. There is no length limit.</param>
    /// <param name="cancellationToken">Cancels the call. Some of the bytes may already have been sent.</param>
    /// <returns>A task that completes when the bytes are sent. It does not fail if the process has already exited.</returns>
    public virtual Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default) =>
        IgnoreFailureAsync(Channel.SendDataAsync(data, cancellationToken));

    /// <summary>Closes standard input. The process keeps running, and its output can still be read.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the request is sent.</returns>
    public virtual Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        if (_inputEnded)
        {
            return Task.CompletedTask;
        }

        _inputEnded = true;
        return IgnoreFailureAsync(Channel.SendAsync(new TaskFrame { End = true }, cancellationToken));
    }

    /// <summary>Resizes the terminal, if the process has one.</summary>
    /// <param name="size">The new size.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A task that completes when the request is sent.</returns>
    public virtual Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(size);
        return IgnoreFailureAsync(Channel.SendAsync(new TaskFrame { TerminalSize = size.Clone() }, cancellationToken));
    }

    /// <summary>Reads output until the process exits, then sets <see cref="ExitCode"/>. Call this method only once.</summary>
    /// <param name="cancellationToken">Stops reading and terminates the process.</param>
    /// <returns>The output, in the order it arrives.</returns>
    /// <exception cref="SwarmException">
    /// The connection to the node was lost or the task was removed. Either one terminates the process.
    /// </exception>
    public virtual async IAsyncEnumerable<ExecChunk> ReadOutputAsync([EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (await ReadAsync(cancellationToken) is { } frame)
        {
            switch (frame.FrameCase)
            {
                case TaskFrame.FrameOneofCase.Data:
                    yield return new ExecChunk(LogStream.Stdout, frame.Data.Memory);
                    break;
                case TaskFrame.FrameOneofCase.ErrorData:
                    yield return new ExecChunk(LogStream.Stderr, frame.ErrorData.Memory);
                    break;
                case TaskFrame.FrameOneofCase.Exit:
                    ExitCode = frame.Exit.ExitCode;
                    yield break;
                default:
                    break;
            }
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, "the connection to the program was closed. The program was stopped");
    }

    /// <summary>Terminates the process if it is still running, and closes the connection.</summary>
    /// <returns>A task that completes immediately. The node may take a few seconds to terminate the process.</returns>
    public virtual ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return Channel.DisposeAsync();
    }

    internal static async Task<TaskExec> StartAsync(ApiCalls calls, ExecStart start, CancellationToken cancellationToken)
    {
        var exec = new TaskExec(await calls.OpenAsync(new TaskRequest { TaskId = start.TaskId, Exec = start }, cancellationToken));
        await exec.ReadAsync(cancellationToken);
        return exec;
    }

    private static async Task IgnoreFailureAsync(Task send)
    {
        try
        {
            await send;
        }
        catch (SwarmException)
        {
            // The failure surfaces when the output is read.
        }
    }

    private async Task<TaskFrame?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await Channel.ReadAsync(cancellationToken);
        }
        catch
        {
            Channel.Abort();
            throw;
        }
    }
}

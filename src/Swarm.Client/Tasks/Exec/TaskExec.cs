// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;
using Swarm.Rpc.Internal;

namespace Swarm.Client;

/// <summary>
/// A program that was started in a task with <see cref="TaskOperations.ExecAsync"/>. Disposing it ends the program. Thread-safe, but only one
/// caller can read the output.
/// </summary>
public class TaskExec : IAsyncDisposable
{
    private bool _inputEnded;

    private TaskExec(TaskChannel channel) => Channel = channel;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
    protected TaskExec() { }

    /// <summary>
    /// Gets the exit code. If a signal ended the program, this is 128 plus the number of the signal. Null until
    /// <see cref="ReadOutputAsync"/> has ended.
    /// </summary>
    public virtual int? ExitCode { get; private set; }

    private TaskChannel Channel => field ?? throw TestDoubles.NotOverridden();

    /// <summary>Writes to the standard input or to the terminal.</summary>
    /// <param name="data">The bytes. They can have any length.</param>
    /// <param name="cancellationToken">Cancels the call. Some of the bytes may already have been sent.</param>
    /// <returns>Completes when the bytes are sent. Also completes if the program has ended in the meantime.</returns>
    public virtual Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default) =>
        IgnoreFailureAsync(Channel.SendDataAsync(data, cancellationToken));

    /// <summary>Ends the standard input. The program continues, and its output can still be read.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the request is sent.</returns>
    public virtual Task CloseInputAsync(CancellationToken cancellationToken = default)
    {
        if (_inputEnded)
        {
            return Task.CompletedTask;
        }

        _inputEnded = true;
        return IgnoreFailureAsync(Channel.SendAsync(new TaskFrame { End = true }, cancellationToken));
    }

    /// <summary>Changes the size of the terminal. Does nothing if the program has no terminal.</summary>
    /// <param name="size">The new size.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the request is sent.</returns>
    public virtual Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(size);
        return IgnoreFailureAsync(Channel.SendAsync(new TaskFrame { TerminalSize = size.Clone() }, cancellationToken));
    }

    /// <summary>Reads the output until the program has ended. Then <see cref="ExitCode"/> is set. Call this method once.</summary>
    /// <param name="cancellationToken">Stops reading, and ends the program.</param>
    /// <returns>The output, in the order of its arrival.</returns>
    /// <exception cref="SwarmException">
    /// The connection to the node was lost, or the task was removed. The program is stopped.
    /// </exception>
    public virtual async IAsyncEnumerable<ExecOutput> ReadOutputAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        while (await ReadAsync(cancellationToken) is { } frame)
        {
            switch (frame.FrameCase)
            {
                case TaskFrame.FrameOneofCase.Data:
                    yield return new ExecOutput(LogStream.Stdout, frame.Data.Memory);
                    break;
                case TaskFrame.FrameOneofCase.ErrorData:
                    yield return new ExecOutput(LogStream.Stderr, frame.ErrorData.Memory);
                    break;
                case TaskFrame.FrameOneofCase.Exit:
                    ExitCode = frame.Exit.ExitCode;
                    yield break;
                default:
                    break;
            }
        }

        throw new SwarmException(SwarmErrorCode.Unavailable, "the connection to the program ended. The program was stopped");
    }

    /// <summary>Ends the program if it still runs, and closes the connection.</summary>
    /// <returns>Completes immediately. The node can need some seconds to end the program.</returns>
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
            // Whoever reads the output receives the reason.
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

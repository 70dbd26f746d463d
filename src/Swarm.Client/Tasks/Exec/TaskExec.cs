// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// A program that was started in a task with <see cref="TaskOperations.ExecAsync"/>. Disposing it ends the program. Thread-safe, but only one
/// caller can read the output.
/// </summary>
public class TaskExec : IAsyncDisposable
{
    private const int MaxInputBytes = 32 * 1024;

    private readonly AsyncDuplexStreamingCall<ExecRequest, ExecResponse> _call;

    // The call accepts only one message at a time.
    private readonly SemaphoreSlim _sending = new(1);
    private bool _inputEnded;

    private TaskExec(AsyncDuplexStreamingCall<ExecRequest, ExecResponse> call) => _call = call;

    /// <summary>Creates an object for unit tests. Override each member that the test uses: the others do not work.</summary>
#pragma warning disable CS8618 // The test overrides the members that use these fields.
    protected TaskExec() { }
#pragma warning restore CS8618

    /// <summary>
    /// Gets the exit code. If a signal ended the program, this is 128 plus the number of the signal. Null until
    /// <see cref="ReadOutputAsync"/> has ended.
    /// </summary>
    public virtual int? ExitCode { get; private set; }

    /// <summary>Writes to the standard input or to the terminal.</summary>
    /// <param name="data">The bytes. They can have any length.</param>
    /// <param name="cancellationToken">Cancels the call. If this interrupts a message, the program ends.</param>
    /// <returns>Completes when the bytes are sent. Also completes if the program has ended in the meantime.</returns>
    public virtual async Task WriteInputAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        while (!data.IsEmpty)
        {
            int length = Math.Min(data.Length, MaxInputBytes);
            await SendAsync(new ExecRequest { Input = ByteString.CopyFrom(data[..length].Span) }, cancellationToken);
            data = data[length..];
        }
    }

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
        return SendAsync(new ExecRequest { InputEnded = true }, cancellationToken);
    }

    /// <summary>Changes the size of the terminal. Does nothing if the program has no terminal.</summary>
    /// <param name="size">The new size.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Completes when the request is sent.</returns>
    public virtual Task ResizeAsync(TerminalSize size, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(size);
        return SendAsync(new ExecRequest { TerminalSize = size }, cancellationToken);
    }

    /// <summary>Reads the output until the program has ended. Then <see cref="ExitCode"/> is set. Call this method once.</summary>
    /// <param name="cancellationToken">Stops reading, and ends the program.</param>
    /// <returns>The output, in the order of its arrival.</returns>
    /// <exception cref="SwarmException">
    /// The connection was lost, the node is not available any longer, or the managers have a new leader. The program was ended.
    /// </exception>
    public virtual async IAsyncEnumerable<ExecOutput> ReadOutputAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default
    )
    {
        while (await ApiCalls.MoveNextAsync(_call.ResponseStream, cancellationToken))
        {
            ExecResponse response = _call.ResponseStream.Current;
            switch (response.ResponseCase)
            {
                case ExecResponse.ResponseOneofCase.Output:
                    yield return new ExecOutput(LogStream.Stdout, response.Output.Memory);
                    break;
                case ExecResponse.ResponseOneofCase.ErrorOutput:
                    yield return new ExecOutput(LogStream.Stderr, response.ErrorOutput.Memory);
                    break;
                case ExecResponse.ResponseOneofCase.ExitCode:
                    ExitCode = response.ExitCode;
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
        _call.Dispose();
        return ValueTask.CompletedTask;
    }

    internal static async Task<TaskExec> StartAsync(Exec.ExecClient client, ExecStart start, CancellationToken cancellationToken)
    {
        // The token must not end the program later, when the start has succeeded.
        var exec = new TaskExec(client.Start(cancellationToken: CancellationToken.None));
        try
        {
            await exec.SendAsync(new ExecRequest { Start = start }, cancellationToken);
            return
                await ApiCalls.MoveNextAsync(exec._call.ResponseStream, cancellationToken)
                && exec._call.ResponseStream.Current.ResponseCase == ExecResponse.ResponseOneofCase.Started
                ? exec
                : throw new SwarmException(SwarmErrorCode.Internal, "the manager ended the call before the program was started");
        }
        catch
        {
            await exec.DisposeAsync();
            throw;
        }
    }

    // If the program or the connection has ended, the reader of the output receives the reason.
    private async Task SendAsync(ExecRequest request, CancellationToken cancellationToken)
    {
        await _sending.WaitAsync(cancellationToken);
        try
        {
            await _call.RequestStream.WriteAsync(request, cancellationToken);
        }
        catch (Exception e) when (e is RpcException or InvalidOperationException or IOException)
        {
            cancellationToken.ThrowIfCancellationRequested();
        }
        finally
        {
            _sending.Release();
        }
    }
}

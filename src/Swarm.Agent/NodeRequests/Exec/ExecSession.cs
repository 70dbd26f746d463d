// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Grpc.Core;
using Swarm.Agent.Threading;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Runtime;

namespace Swarm.Agent.Requests;

/// <summary>
/// Copies the input and output between one program and its client. Reads the next chunk only after the other side has accepted the previous
/// one, so nothing is buffered here. Runs only in the mailbox of the task.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and a check of the client can still use it after the end.
internal sealed class ExecSession(
    ITaskExec exec,
    AsyncDuplexStreamingCall<ServeExecRequest, ExecRequest> call,
    Mailbox mailbox,
    Action<Exception> onCallbackError
)
#pragma warning restore CA1001
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _disconnected = new();
    private Task _sending = Task.CompletedTask;

    /// <summary>Copies until the program has ended and its client has received everything, or until the client has disconnected.</summary>
    /// <param name="stopping">Cancelled when the agent stops.</param>
    internal async Task RunAsync(CancellationToken stopping)
    {
        using CancellationTokenRegistration stop = stopping.Register(Disconnect);
        Task input = CopyInputAsync();
        try
        {
            await SendAsync(new ExecResponse { Started = new ExecStarted() });
            while (await exec.ReadOutputAsync(_disconnected.Token) is { } chunk)
            {
                ByteString data = UnsafeByteOperations.UnsafeWrap(chunk.Data);
                await SendAsync(
                    chunk.Stream == LogStream.Stderr ? new ExecResponse { ErrorOutput = data } : new ExecResponse { Output = data }
                );
            }

            await SendAsync(new ExecResponse { ExitCode = await exec.WaitAsync(_disconnected.Token) });
        }
        catch (Exception e) when (ExecRunner.IsDisconnected(e))
        {
            Disconnect();
        }
        catch (Exception e)
        {
            // The executor lost the connection to the program, or its code failed.
            await SendAsync(new ServeExecRequest { Rejection = e.Message.ReplaceLineEndings(" ") });
        }

        // The manager ends the call after the client has received the exit code. If this side ended the call first, output could be lost.
        await input;
    }

    private void Disconnect() => CancellationGuard.Cancel(_disconnected, onCallbackError);

    private async Task CopyInputAsync()
    {
        try
        {
            while (await call.ResponseStream.MoveNext(_disconnected.Token))
            {
                ExecRequest request = call.ResponseStream.Current;
                switch (request.RequestCase)
                {
                    case ExecRequest.RequestOneofCase.Input:
                        await WriteInputAsync(request.Input.Memory);
                        break;
                    case ExecRequest.RequestOneofCase.InputEnded:
                        await exec.CloseInputAsync(_disconnected.Token);
                        break;
                    case ExecRequest.RequestOneofCase.TerminalSize:
                        await exec.ResizeAsync(request.TerminalSize, _disconnected.Token);
                        break;
                    default:
                        break;
                }
            }
        }
        catch (Exception e) when (ExecRunner.IsDisconnected(e) || e is SwarmException)
        {
            // The client or the manager has disconnected, or the program cannot be reached any longer.
        }

        Disconnect();
    }

    // While the program does not read its input, this loop does not notice the end of the call. The writes of the other direction do.
    private async Task WriteInputAsync(ReadOnlyMemory<byte> data)
    {
        using ITimer timer = mailbox.Time.CreateTimer(_ => mailbox.Post(CheckClientAsync), null, CheckInterval, CheckInterval);
        await exec.WriteInputAsync(data, _disconnected.Token);
    }

    private async Task CheckClientAsync()
    {
        if (!_sending.IsCompleted)
        {
            return;
        }

        try
        {
            await SendAsync(new ServeExecRequest());
        }
        catch (Exception e) when (ExecRunner.IsDisconnected(e))
        {
            Disconnect();
        }
    }

    private Task SendAsync(ExecResponse response) => SendAsync(new ServeExecRequest { Response = response });

    // The call accepts only one message at a time.
    private Task SendAsync(ServeExecRequest message) => _sending = SendAfterAsync(_sending, message);

    private async Task SendAfterAsync(Task before, ServeExecRequest message)
    {
        await before;
        await call.RequestStream.WriteAsync(message);
    }
}

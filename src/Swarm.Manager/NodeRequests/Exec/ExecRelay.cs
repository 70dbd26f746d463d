// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>
/// Copies the messages between the client that started a program and the node that runs it. Each side reads the next message only after the
/// other side has accepted the previous one, so nothing is buffered here. Runs only in the mailbox of the service.
/// </summary>
#pragma warning disable CA1001 // The token source has no timer, and a read can still use its token after the end.
internal sealed class ExecRelay(ExecStart start, IAsyncStreamReader<ExecRequest> requests, IServerStreamWriter<ExecResponse> responses)
#pragma warning restore CA1001
{
    private const string NodeLost = "the connection to the node of the task was lost, so the program was stopped";

    private readonly TaskCompletionSource<NodeSide> _node = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _stop = new();
    private SwarmException? _failure;

    /// <summary>Waits for the node, then copies until the program has ended or the client has disconnected.</summary>
    /// <param name="client">Cancelled when the client has disconnected.</param>
    /// <exception cref="SwarmException">The program could not be started, or was interrupted.</exception>
    public async Task RunAsync(CancellationToken client)
    {
        CancellationTokenRegistration disconnection = client.Register(_stop.Cancel);
        try
        {
            using CancellationTokenRegistration wait = _stop.Token.Register(() => _node.TrySetCanceled(_stop.Token));
            NodeSide node = await _node.Task;
            _ = SendInputAsync(node);
            if (!await CopyOutputAsync(node))
            {
                throw new SwarmException(SwarmErrorCode.Unavailable, NodeLost);
            }
        }
        catch (Exception) when (_failure is not null)
        {
            throw _failure;
        }
        catch (Exception e)
            when (!client.IsCancellationRequested && e is OperationCanceledException or InvalidOperationException or IOException)
        {
            throw new SwarmException(SwarmErrorCode.Unavailable, NodeLost, e);
        }
        finally
        {
            disconnection.Unregister();
            _stop.Cancel();
            _ended.TrySetResult();
        }
    }

    /// <summary>Connects the node. The end of this method ends the node's call, and with it the program.</summary>
    /// <param name="side">The streams of the node.</param>
    /// <param name="disconnected">Cancelled when the node has disconnected.</param>
    public async Task ServeNodeAsync(NodeSide side, CancellationToken disconnected)
    {
        _node.TrySetResult(side);
        using CancellationTokenRegistration registration = disconnected.Register(() => _ended.TrySetCanceled(disconnected));
        await _ended.Task;
    }

    /// <summary>Ends the call of the client with an error.</summary>
    public void Fail(SwarmException reason)
    {
        _failure = reason;
        _stop.Cancel();
    }

    // Returns false if the node has ended the stream before the program has ended.
    private async Task<bool> CopyOutputAsync(NodeSide node)
    {
        while (await node.Requests.MoveNext(_stop.Token))
        {
            if (node.Requests.Current.Rejection is { Length: > 0 } rejection)
            {
                throw new SwarmException(SwarmErrorCode.FailedPrecondition, rejection);
            }

            if (node.Requests.Current.Response is { } response)
            {
                await responses.WriteAsync(response);
                if (response.ResponseCase == ExecResponse.ResponseOneofCase.ExitCode)
                {
                    return true;
                }
            }
        }

        return false;
    }

    private async Task SendInputAsync(NodeSide node)
    {
        try
        {
            await node.Responses.WriteAsync(new ExecRequest { Start = start });
            while (await requests.MoveNext(_stop.Token))
            {
                await node.Responses.WriteAsync(requests.Current);
            }

            // A client that completes its stream has no more input, but still reads the output.
            await node.Responses.WriteAsync(new ExecRequest { InputEnded = true });
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException or InvalidOperationException or IOException)
        {
            // The client or the node has disconnected. The other direction reports this.
        }
    }

    /// <summary>The streams of the node that runs the program.</summary>
    public sealed record NodeSide(IAsyncStreamReader<ServeExecRequest> Requests, IServerStreamWriter<ExecRequest> Responses);
}

// SPDX-License-Identifier: Apache-2.0
using System.Diagnostics;
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Hosting;
using Swarm.Rpc;

namespace Swarm.Jobs;

/// <summary>Sends the commands of a program without a node to the managers, in order. Those that wait share the next call. Thread-safe.</summary>
internal sealed class RemoteJobSink(SwarmClient client) : JobSink, IAsyncDisposable, IDisposable
{
    private readonly Claims.ClaimsClient _claims = new(client.Invoker);
    private readonly Queue<(ClaimCommand Command, TaskCompletionSource<ClaimResult> Response)> _waiting = new();
    private bool _isSending;

    public override async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        command.Enqueue?.Job?.TraceParent = Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } id } ? id : "";
        var response = new TaskCompletionSource<ClaimResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isFirst;
        lock (_waiting)
        {
            _waiting.Enqueue((command, response));
            isFirst = !_isSending;
            _isSending = true;
        }

        if (isFirst)
        {
            _ = SendAllAsync();
        }

        ClaimResult result = await response.Task.WaitAsync(cancellationToken);
        return result.Code == 0 ? result : throw ClaimOutbox.ToError(result);
    }

    public ValueTask DisposeAsync() => client.DisposeAsync();

    // A small program often disposes its services synchronously. The connections close by themselves.
    public void Dispose() => _ = DisposeAsync().AsTask();

    private async Task SendAllAsync()
    {
        while (PeekBatch() is { } batch)
        {
            try
            {
                // The client repeats an interrupted call, and the leader executes it once.
                using AsyncUnaryCall<ClaimResults> call = _claims.WriteAsync(batch, SwarmClient.AllowRetries(default));
                ClaimResults response = await call;
                lock (_waiting)
                {
                    foreach (ClaimResult result in response.Results)
                    {
                        _waiting.Dequeue().Response.SetResult(result);
                    }
                }
            }
            catch (Exception e)
            {
                // The later commands would wait for the same outage, and must not overtake these.
                lock (_waiting)
                {
                    while (_waiting.TryDequeue(out (ClaimCommand, TaskCompletionSource<ClaimResult> Response) failed))
                    {
                        failed.Response.SetException(ManagerCalls.AsCallError(e) ?? e);
                    }
                }
            }
        }
    }

    private ClaimCommands? PeekBatch()
    {
        lock (_waiting)
        {
            var batch = new ClaimCommands();
            int bytes = 0;
            foreach ((ClaimCommand command, _) in _waiting.Take(ClaimLimits.MaxBatch).TakeWhile(_ => bytes < ClaimLimits.MaxBatchBytes))
            {
                batch.Commands.Add(command);
                bytes += command.CalculateSize();
            }

            _isSending = batch.Commands.Count > 0;
            return _isSending ? batch : null;
        }
    }
}

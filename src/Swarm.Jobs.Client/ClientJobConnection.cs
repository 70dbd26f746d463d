// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api.Ext;
using Swarm.Client;
using Swarm.Core;
using Swarm.Jobs.Internal;
using Swarm.Rpc;

namespace Swarm.Jobs;

/// <summary>Calls the leader through a <see cref="SwarmClient"/>. Commands that arrive during a write share the next one.</summary>
internal sealed class ClientJobConnection(SwarmClient client) : JobConnection
{
    private const int FirstPollMs = 50;
    private const int MaxPollMs = 1_000;

    private readonly LinkedList<Pending> _waiting = [];
    private readonly CommandBacklog _limit = new(client.Time);
    private bool _isSending;

    private Claims.ClaimsClient ClaimsApi => new(client.Invoker);

    public override SwarmException? RejectIfOverloaded() => _limit.RejectIfOverloaded(_waiting.Count);

    public override async Task<ClaimResult> SendAsync(ClaimCommand command, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(command);
        cancellationToken.ThrowIfCancellationRequested();
        var response = new TaskCompletionSource<ClaimResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration cancellation = cancellationToken.Register(() => response.TrySetCanceled(cancellationToken));
        bool isFirst;
        lock (_waiting)
        {
            if (CommandBacklog.RejectIfFull(_waiting.Count) is { } full)
            {
                throw full;
            }

            _waiting.AddLast(new Pending(command, response, client.Time.GetTimestamp()));
            isFirst = !_isSending;
            _isSending = true;
        }

        if (isFirst)
        {
            _ = SendAllAsync();
        }

        ClaimResult result = await response.Task;
        return result.Code == 0
            ? result
            : throw new SwarmException(RpcErrors.ToErrorCode((StatusCode)result.Code), UntrustedText.Sanitize(result.Error))
            {
                Reason = result.Reason.Length == 0 ? null : result.Reason,
            };
    }

    public override Task<T> ReadAsync<T>(Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> read, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(read);
        CallOptions options = SwarmClient.MarkAsRead(new CallOptions(cancellationToken: cancellationToken));
        return JobCalls.CallAsync(read(client.Invoker, options), cancellationToken);
    }

    public override Task<IReadOnlyList<Claim>> ListAsync(ListClaimsRequest request, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(request);
        return client.RetryAsync(token => ReceiveClaimsAsync(request, token), cancellationToken);
    }

    // A client has no lease, so the leader has no stream on which to notify it. Unlike Get, Watch is denied to enqueue-only clients,
    // which would otherwise receive an empty result.
    public override async Task<Claim?> WatchAsync(string work, string key, Func<Claim, bool> isEnough, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(isEnough);
        var command = new ClaimCommand
        {
            Work = work,
            Key = key,
            Watch = new(),
        };
        for (int delayMs = FirstPollMs; ; delayMs = Math.Min(2 * delayMs, MaxPollMs))
        {
            Claim? job = (await SendAsync(command, cancellationToken)).Claim;
            if (job?.State is not (Claim.Types.State.Waiting or Claim.Types.State.Running) || isEnough(job))
            {
                return job;
            }

            await Task.Delay(TimeSpan.FromMilliseconds(delayMs), client.Time, cancellationToken);
        }
    }

    private async Task<IReadOnlyList<Claim>> ReceiveClaimsAsync(ListClaimsRequest request, CancellationToken cancellationToken)
    {
        var claims = new List<Claim>();
        CallOptions options = SwarmClient.MarkAsRead(new CallOptions(cancellationToken: cancellationToken));
        using AsyncServerStreamingCall<ListClaimsResponse> call = ClaimsApi.List(request, options);
        while (await JobCalls.AwaitAsync(call.ResponseStream.MoveNext(cancellationToken), cancellationToken))
        {
            claims.AddRange(call.ResponseStream.Current.Claims);
        }

        return claims;
    }

    private async Task SendAllAsync()
    {
        while (PeekBatch() is { } batch)
        {
            try
            {
                // The client retries interrupted calls, and the leader deduplicates them.
                using AsyncUnaryCall<ClaimResults> call = ClaimsApi.WriteAsync(batch, SwarmClient.AllowRetries(default));
                ClaimResults response = await JobCalls.AwaitAsync(call.ResponseAsync, CancellationToken.None);
                lock (_waiting)
                {
                    _limit.OnWaited(client.Time.GetElapsedTime(_waiting.First!.Value.Added), _waiting.Count);
                    foreach (ClaimResult result in response.Results.Take(batch.Commands.Count))
                    {
                        _waiting.First!.Value.Response.TrySetResult(result);
                        _waiting.RemoveFirst();
                    }
                }
            }
            catch (Exception e)
            {
                // Fail the queued commands too: they would hit the same outage, and must not overtake this batch.
                lock (_waiting)
                {
                    foreach (Pending failed in _waiting)
                    {
                        failed.Response.TrySetException(e);
                    }

                    _waiting.Clear();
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
            LinkedListNode<Pending>? node = _waiting.First;
            while (node is not null && batch.Commands.Count < ClaimLimits.MaxBatch && bytes < ClaimLimits.MaxBatchBytes)
            {
                LinkedListNode<Pending>? next = node.Next;
                if (node.Value.Response.Task.IsCanceled)
                {
                    _waiting.Remove(node);
                }
                else
                {
                    batch.Commands.Add(node.Value.Command);
                    bytes += node.Value.Command.CalculateSize();
                }

                node = next;
            }

            _isSending = batch.Commands.Count > 0;
            return _isSending ? batch : null;
        }
    }

    private readonly record struct Pending(ClaimCommand Command, TaskCompletionSource<ClaimResult> Response, long Added);
}

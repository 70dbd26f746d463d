// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Rpc;

namespace Swarm.Hosting;

/// <summary>Calls a manager, and another one after each failure. Belongs to one mailbox, and makes one call at a time.</summary>
internal sealed class SharingConnection(SwarmNode node, TimeProvider time) : IAsyncDisposable
{
    private static readonly TimeSpan FirstRetryDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMilliseconds(500);

    private IRpcConnection? _remote;
    private int _failures;

    /// <summary>Repeats a call until it succeeds.</summary>
    /// <param name="call">The call. It must be idempotent.</param>
    /// <param name="timeout">The timeout of one attempt.</param>
    /// <param name="patience">The time after which no further attempt starts.</param>
    /// <param name="stop">Cancels all attempts.</param>
    /// <exception cref="SwarmException">The error of the last attempt.</exception>
    public async Task<T> CallAsync<T>(
        Func<CallInvoker, CancellationToken, Task<T>> call,
        TimeSpan timeout,
        TimeSpan patience,
        CancellationToken stop
    )
    {
        long started = time.GetTimestamp();
        for (TimeSpan delay = FirstRetryDelay; ; delay = ExponentialBackoff.GetNext(delay, MaxRetryDelay))
        {
            using var limit = new CancellationTokenSource(timeout, time);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(limit.Token, stop);
            try
            {
                return await call(await SelectAsync(), end.Token);
            }
            catch (Exception e) when (ClaimConnection.IsCallError(e))
            {
                _failures = (_failures + 1) % int.MaxValue;
                await DisposeAsync();
                await Task.Delay(delay, time, stop);
                SwarmException error = limit.IsCancellationRequested
                    ? new SwarmException(SwarmErrorCode.Unavailable, "the manager has not responded", e)
                    : ClaimConnection.ToError(e);
                if (error.Code == SwarmErrorCode.InvalidArgument || time.GetElapsedTime(started) >= patience)
                {
                    throw error;
                }
            }
        }
    }

    public ValueTask DisposeAsync() => Interlocked.Exchange(ref _remote, null)?.DisposeAsync() ?? ValueTask.CompletedTask;

    // Each second attempt uses the own manager also without a leader, because it can be the only one that runs.
    private async Task<CallInvoker> SelectAsync()
    {
        CallInvoker? own = _failures % 2 == 0 ? node.LocalManager : node.OwnManager;
        if (own is not null)
        {
            await DisposeAsync();
            return own;
        }

        _remote ??= await node.ConnectToManagerAsync(node.LocalManager is null ? _failures : _failures / 2);
        return _remote.Invoker;
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Threading.RateLimiting;
using Microsoft.AspNetCore.Http;
using Swarm.Core;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.EngineApi.Http;

/// <summary>
/// Limits how many lists of one kind are built at a time, so that a flood of them cannot fill the thread pool's queue. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // The limiter has no timer or handle.
internal sealed class ListQueue(TimeProvider time)
#pragma warning restore CA1001
{
    public const int MaxRunning = 2;
    public const int MaxWaiting = 1_000;

    // Longer than a manager's own queues allow, because the docker CLI doesn't retry.
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly ConcurrencyLimiter _turns = new(new() { PermitLimit = MaxRunning, QueueLimit = MaxWaiting });

    /// <summary>Waits for a turn. It ends when the response starts, so a client that reads slowly delays nobody else.</summary>
    /// <exception cref="SwarmException">The request was rejected.</exception>
    public async Task EnterAsync(HttpContext http)
    {
        if (await TryAcquireAsync(http.RequestAborted) is not { IsAcquired: true } turn)
        {
            http.Response.Headers.RetryAfter = "1";
            throw LoadShedding.Reject("list", "the manager is overloaded with list requests. Try again later, or send fewer at a time");
        }

        http.Response.RegisterForDispose(turn);
        http.Response.OnStarting(() =>
        {
            turn.Dispose();
            return Task.CompletedTask;
        });

        // With few threads, the other requests would otherwise wait in the thread pool and never reach this queue.
        await Task.Yield();
    }

    private async Task<RateLimitLease?> TryAcquireAsync(CancellationToken aborted)
    {
        using var timeout = new CancellationTokenSource(MaxWait, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(aborted, timeout.Token);
        try
        {
            return await _turns.AcquireAsync(cancellationToken: either.Token);
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return null;
        }
    }
}

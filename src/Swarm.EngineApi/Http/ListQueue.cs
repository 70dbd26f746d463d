// SPDX-License-Identifier: Apache-2.0
using Microsoft.AspNetCore.Http;
using Swarm.Core;
using Swarm.Rpc;

namespace Swarm.EngineApi.Http;

/// <summary>
/// Limits how many lists of one kind are built at a time, so that a flood of them cannot fill the thread pool's queue. Thread-safe.
/// </summary>
#pragma warning disable CA1001 // The semaphore has no wait handle.
internal sealed class ListQueue(TimeProvider time)
#pragma warning restore CA1001
{
    public const int MaxRunning = 2;
    public const int MaxWaiting = 1_000;

    // Longer than a manager's own queues allow, because the docker CLI doesn't retry.
    public static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _turns = new(MaxRunning);
    private int _waiting;

    /// <summary>Waits for a turn. It ends when the response starts, so a client that reads slowly delays nobody else.</summary>
    /// <exception cref="SwarmException">The request was rejected.</exception>
    public async Task EnterAsync(HttpContext http)
    {
        if (!await TryWaitAsync(http.RequestAborted))
        {
            http.Response.Headers.RetryAfter = "1";
            throw LoadShedding.Reject("list", "the manager is overloaded with list requests. Try again later, or send fewer at a time");
        }

        var turn = new Turn(_turns);
        http.Response.RegisterForDispose(turn);
        http.Response.OnStarting(() =>
        {
            turn.Dispose();
            return Task.CompletedTask;
        });

        // With few threads, the other requests would otherwise wait in the thread pool and never reach this queue.
        await Task.Yield();
    }

    private async Task<bool> TryWaitAsync(CancellationToken aborted)
    {
        using var timeout = new CancellationTokenSource(MaxWait, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(aborted, timeout.Token);
        try
        {
            if (Interlocked.Increment(ref _waiting) > MaxWaiting)
            {
                return false;
            }

            await _turns.WaitAsync(either.Token);
            return true;
        }
        catch (OperationCanceledException) when (!aborted.IsCancellationRequested)
        {
            return false;
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }
    }

    private sealed class Turn(SemaphoreSlim turns) : IDisposable
    {
        private SemaphoreSlim? _turns = turns;

        public void Dispose() => Interlocked.Exchange(ref _turns, null)?.Release();
    }
}

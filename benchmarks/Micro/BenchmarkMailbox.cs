// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Micro;

/// <summary>Runs posted work on demand, on the benchmark thread.</summary>
internal sealed class BenchmarkMailbox : Mailbox
{
    private readonly Queue<(SendOrPostCallback Work, object? State)> _queue = new();

    /// <inheritdoc/>
    public override string Name => "benchmark";

    /// <inheritdoc/>
    public override TimeProvider Time => TimeProvider.System;

    /// <inheritdoc/>
    public override void Post(SendOrPostCallback d, object? state)
    {
        lock (_queue)
        {
            _queue.Enqueue((d, state)); // Timers post from other threads.
        }
    }

    /// <summary>Runs all posted work, including any work posted along the way.</summary>
    public void RunAll()
    {
        while (true)
        {
            (SendOrPostCallback Work, object? State) item;
            lock (_queue)
            {
                if (!_queue.TryDequeue(out item))
                {
                    return;
                }
            }

            item.Work(item.State);
        }
    }
}

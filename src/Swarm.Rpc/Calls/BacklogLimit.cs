// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Rpc.Internal;

/// <summary>Limits a client's queue of unsent requests so that it absorbs a burst, but not a flood. Thread-safe.</summary>
/// <remarks>
/// There is no limit until a request has waited for two seconds. From then on, the queue can barely grow, and each rejection lowers the
/// limit by one. Callers who await their requests before they send more are therefore never rejected, whereas a flood soon shrinks the
/// queue to <paramref name="minLimit"/>. The limit is lifted after five seconds without a rejection or a long wait.
/// </remarks>
/// <param name="minLimit">The queue length below which requests are always accepted.</param>
/// <param name="time">The clock.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class BacklogLimit(int minLimit, TimeProvider time)
{
    private static readonly TimeSpan LongWait = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(5);

    private readonly Lock _gate = new();
    private int? _limit;
    private long _lastOverload;

    /// <summary>Records how long a request has waited while the server was responding.</summary>
    /// <param name="wait">The time since the request was queued.</param>
    /// <param name="backlog">The queue length.</param>
    public void OnWaited(TimeSpan wait, int backlog)
    {
        if (wait < LongWait)
        {
            return;
        }

        lock (_gate)
        {
            _limit = GetLimit() ?? backlog + minLimit;
            _lastOverload = time.GetTimestamp();
        }
    }

    /// <summary>Decides whether a new request may join the queue.</summary>
    /// <param name="backlog">The queue length.</param>
    public bool TryAdd(int backlog)
    {
        if (backlog < minLimit)
        {
            return true;
        }

        lock (_gate)
        {
            if (GetLimit() is not { } limit || backlog < limit)
            {
                return true;
            }

            _limit = Math.Max(minLimit, limit - 1);
            _lastOverload = time.GetTimestamp();
            return false;
        }
    }

    private int? GetLimit() => _limit is not null && time.GetElapsedTime(_lastOverload) < Memory ? _limit : null;
}

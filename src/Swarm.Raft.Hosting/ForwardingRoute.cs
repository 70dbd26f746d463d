// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Chooses whether requests go straight to one leader or through another member. Times are in milliseconds. Thread-safe.</summary>
/// <remarks>If the leader is unknown (0), there is no direct path: the next hop is 0 until the first failure, and then a peer.</remarks>
internal sealed class ForwardingRoute(ulong leader, CancellationTokenSource replaced)
{
    /// <summary>How long a detour is used before the direct path gets another try.</summary>
    internal const long DetourDuration = 30_000;

    private readonly Lock _gate = new();
    private ulong _detour;
    private long _detourUntil;

    internal ulong Leader => leader;

    /// <summary>Gets a token that is canceled when the leader changes.</summary>
    internal CancellationToken Replaced => replaced.Token;

    /// <summary>Aborts the attempts in flight, without running their continuations on this thread.</summary>
    internal void Abandon() => replaced.CancelAfter(TimeSpan.Zero);

    internal ulong GetNextHop(long now)
    {
        lock (_gate)
        {
            return leader == 0 || now < _detourUntil ? _detour : leader;
        }
    }

    /// <summary>Moves on to the next peer, round-robin. Concurrent failures of the same hop count once.</summary>
    internal void ReportFailure(ulong hop, IEnumerable<ulong> peers, long now)
    {
        lock (_gate)
        {
            if (hop == GetNextHop(now))
            {
                ulong[] hops = [.. peers.Append(leader).Order()];
                _detour = hops.FirstOrDefault(id => id > hop, hops[0]);
                _detourUntil = now + DetourDuration;
            }
        }
    }
}

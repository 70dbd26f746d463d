// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Rpc.Tls;

/// <summary>
/// Decides when the machine at the other end of a TCP connection is unreachable: it acknowledges nothing for some time, although the kernel
/// repeats its packets. A program that does not read is no reason, because the kernel of its machine still responds. Not thread-safe.
/// </summary>
/// <param name="timeout">The time without a response after which the machine is unreachable.</param>
internal sealed class UnreachablePeerDetector(TimeSpan timeout)
{
    private TimeSpan? _unansweredSince;

    /// <summary>Processes the state of the connection. Call this method several times within the time limit.</summary>
    /// <param name="state">The current state.</param>
    /// <param name="now">The time, from any start.</param>
    /// <returns>True if the machine is unreachable.</returns>
    public bool Step(TcpState state, TimeSpan now)
    {
        if (!state.IsUnanswered)
        {
            _unansweredSince = null;
            return false;
        }

        if (_unansweredSince is not { } start || now - state.SinceResponse > start)
        {
            _unansweredSince = now;
            return false;
        }

        return now - start >= timeout;
    }
}

/// <summary>The state of a TCP connection, as the kernel reports it.</summary>
/// <param name="Repeats">The number of times that the oldest packet was sent again.</param>
/// <param name="Probes">The number of probes without a response.</param>
/// <param name="SinceSent">The time since data was sent.</param>
/// <param name="SinceResponse">The time since the other machine acknowledged anything.</param>
internal readonly record struct TcpState(int Repeats, int Probes, TimeSpan SinceSent, TimeSpan SinceResponse)
{
    /// <summary>
    /// Gets whether the other machine has not responded to the last packet. If it responds that its buffer is full, the kernel continues to
    /// repeat the packet at growing intervals. So the number of repeats alone does not show an interruption.
    /// </summary>
    public bool IsUnanswered => Probes > 0 || (Repeats > 0 && SinceSent < SinceResponse);
}

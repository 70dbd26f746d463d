// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Raft.Hosting;

/// <summary>Tests the network paths to the leader.</summary>
public partial class RaftGroup
{
    // Larger than a jumbo frame.
    private const int LargePingBytes = 10_000;
    private int _checkingMtu;

    private async Task<bool> PingAsync(ForwardingRoute route, ulong hop, bool relay, int bytes = 0)
    {
        TimeSpan timeout = _node!.ElectionTimeout * (bytes == 0 ? 1 : 2);
        byte[] request = GroupRequest.Encode(GroupRequestKind.Ping, relay, timeout, new byte[bytes]);
        try
        {
            _ = GroupRequest.Decode((await ExchangeAsync(route, hop, request, timeout, CancellationToken.None)).Span);
            return true;
        }
        catch (Exception e) when (e is RaftException or IOException or InvalidOperationException)
        {
            return false;
        }
    }

    /// <summary>
    /// Replaces a leader that receives only small packets. Raft never notices this fault, because all responses to a leader are small.
    /// </summary>
    private async Task CheckLeaderMtuAsync(RaftNode node, ForwardingRoute route)
    {
        if (route.Leader == 0 || Interlocked.Exchange(ref _checkingMtu, 1) != 0)
        {
            return;
        }

        try
        {
            ulong witness = await FindWitnessAsync(node, route);
            if (witness != 0 && await LosesLargePacketsAsync(route, witness))
            {
                // A transfer to a lagging member would only block commands.
                await node.ReadBarrierAsync().InContext().WaitAsync(route.Replaced);
                route.Replaced.ThrowIfCancellationRequested();
                string problem =
                    $"The leader, member {route.Leader}, receives small packets but not large ones. "
                    + "Requesting a leadership transfer. Check the MTU of its network.";
                GroupLog.ConnectionProblem(_logger, Name, problem);
                node.TransferLeadership(node.Members.IsVoter(node.Id) ? node.Id : witness);

                // Limits the disruption if the transfer fails or does not help.
                await Task.Delay(10 * node.ElectionTimeout, Time, CancellationToken.None);
            }
        }
        catch (Exception e) when (e is RaftException or OperationCanceledException)
        {
            // The leader has changed, or this member is lagging or has stopped.
        }
        finally
        {
            Volatile.Write(ref _checkingMtu, 0);
        }
    }

    /// <summary>
    /// Finds a voter that can reach the leader and receive our large packets, which rules out a local fault. Returns 0 if there is none.
    /// </summary>
    private async Task<ulong> FindWitnessAsync(RaftNode node, ForwardingRoute route)
    {
        foreach (ulong peer in node.Members.Voters.Where(id => id != node.Id && id != route.Leader))
        {
            if (await PingAsync(route, peer, relay: true) && await PingAsync(route, peer, relay: false, LargePingBytes))
            {
                return peer;
            }
        }

        return 0;
    }

    private async Task<bool> LosesLargePacketsAsync(ForwardingRoute route, ulong witness)
    {
        bool[] answered = await Task.WhenAll(
            PingAsync(route, route.Leader, relay: false),
            PingAsync(route, route.Leader, relay: false, LargePingBytes),
            PingAsync(route, witness, relay: true, LargePingBytes)
        );
        return answered is [true, false, false];
    }
}

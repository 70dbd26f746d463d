// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Tests.Hosts;

/// <summary>Partial network failures centered on one machine, the victim.</summary>
public enum GrayFault
{
    /// <summary>The victim and one other machine cannot reach each other.</summary>
    PartialPartition,

    /// <summary>The victim's packets to one other machine are lost.</summary>
    OneWayPartition,

    /// <summary>The victim cannot connect to one other machine, which can still connect to it.</summary>
    OneWayFirewall,

    /// <summary>Large messages between the victim and one other machine are lost.</summary>
    MtuOnOnePath,

    /// <summary>The victim cannot accept connections, but its outbound connections work.</summary>
    ClosedPort,

    /// <summary>All open connections in the cluster go silent. New ones work.</summary>
    ForgetAll,
    ForgetOutgoing,
    ForgetIncoming,

    // The remaining faults cut the victim off, so it is not expected to keep working.
    MtuInbound,
    MtuOutbound,
    MtuBothWays,
    ReceivesNothing,
    SendsNothing,

    /// <summary>The victim loses the other managers, but workers still reach it.</summary>
    CutFromManagers,
    Isolated,
}

internal static class GrayFaults
{
    /// <summary>Starts a fault, which lasts until the network is healed.</summary>
    /// <returns>The machines that must keep working.</returns>
    public static T[] Inject<T>(this SimulatedWorld<T> world, GrayFault fault, T victim, T other, int maxBytes = 1_400)
        where T : SimulatedMachine
    {
        world.Note($"- {fault} at {victim.Name} (other: {other.Name}, {maxBytes} bytes)");
        foreach (T peer in world.Machines.Where(m => m != victim && (m == other || fault > GrayFault.MtuOnOnePath)))
        {
            switch (fault)
            {
                case GrayFault.PartialPartition or GrayFault.Isolated:
                case GrayFault.CutFromManagers when peer.Node.Manager is not null:
                    world.Network.Cut(victim.Name, peer.Name);
                    break;
                case GrayFault.OneWayPartition or GrayFault.SendsNothing:
                    world.Network.CutOneWay(victim.Name, peer.Name);
                    break;
                case GrayFault.ReceivesNothing:
                    world.Network.CutOneWay(peer.Name, victim.Name);
                    break;
                case GrayFault.OneWayFirewall:
                    world.Network.BlockConnections(victim.Name, peer.Name);
                    break;
                case GrayFault.ClosedPort:
                    world.Network.BlockConnections(peer.Name, victim.Name);
                    break;
                case GrayFault.MtuOnOnePath or GrayFault.MtuBothWays:
                    world.Network.DropLargeMessages(victim.Name, peer.Name, maxBytes);
                    world.Network.DropLargeMessages(peer.Name, victim.Name, maxBytes);
                    break;
                case GrayFault.MtuInbound:
                    world.Network.DropLargeMessages(peer.Name, victim.Name, maxBytes);
                    break;
                case GrayFault.MtuOutbound:
                    world.Network.DropLargeMessages(victim.Name, peer.Name, maxBytes);
                    break;
                case GrayFault.ForgetAll:
                    world.BlackHoleConnections(victim, peer);
                    world.Machines.FindAll(m => m != peer).ForEach(server => world.BlackHoleConnections(peer, server));
                    break;
                case GrayFault.ForgetOutgoing:
                    world.BlackHoleConnections(victim, peer);
                    break;
                case GrayFault.ForgetIncoming:
                    world.BlackHoleConnections(peer, victim);
                    break;
            }
        }

        return [.. world.Machines.Where(m => m != victim || fault < GrayFault.MtuInbound)];
    }
}

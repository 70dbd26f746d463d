// SPDX-License-Identifier: Apache-2.0
using Swarm.Raft;
using Swarm.Raft.Storage;

namespace Swarm.Simulation;

/// <summary>The network connection of one process.</summary>
internal sealed class SimulatedRaftTransport(RaftSimulation simulation, SimulatedMember member, int generation) : IRaftTransport
{
    public void Send(ReadOnlySpan<RaftMessage> messages)
    {
        foreach (ref readonly RaftMessage message in messages)
        {
            simulation.Send(member, message);
        }
    }

    public void SendSnapshot(RaftMessage message, Func<Stream?> open)
    {
        simulation.SendSnapshot(member, generation, message, ReadAll(open));
    }

    private byte[]? ReadAll(Func<Stream?> open)
    {
        try
        {
            using Stream? content = open();
            if (content is null)
            {
                return null;
            }

            var copy = new MemoryStream();
            content.CopyTo(copy);
            return copy.ToArray();
        }
        catch (Exception e) when ((e is LogIOException && member.HasFailingDisk) || (e is LogCorruptedException && member.IsFlipped))
        {
            member.Trace("cannot read its snapshot: " + e.Message);
            return null;
        }
    }
}

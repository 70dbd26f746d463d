// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Simulation;

/// <content>Faults of the network.</content>
public sealed partial class RaftSimulation
{
    private void Partition()
    {
        Fault("partition");
        ulong[] ids = [.. _members.Keys];
        ulong[] side = [.. ids.Where(_ => Chance(50))];
        Cut([.. side.SelectMany(a => ids.Except(side).SelectMany(b => new[] { (a, b), (b, a) }))]);
    }

    private void PartitionOneWay()
    {
        Fault("one-way partition");
        ulong[] ids = [.. _members.Keys];
        ulong one = ids[_random.Next(ids.Length)];
        bool outwards = Chance(50);
        Cut([.. ids.Where(id => id != one && Chance(70)).Select(id => outwards ? (one, id) : (id, one))]);
    }

    private void IsolateLeader()
    {
        if (Leader() is { } leader)
        {
            Fault("leader cut off");
            Cut([.. _members.Keys.Where(id => id != leader.Id).SelectMany(id => new[] { (id, leader.Id), (leader.Id, id) })]);
        }
    }

    private void Cut((ulong, ulong)[] links)
    {
        _network.Cut.UnionWith(links);
        _loop.After((200 * Millisecond) + Below((Chance(70) ? 3 : 9) * Second * (_mixed ? 6 : 1)), () => _network.Cut.ExceptWith(links));
    }

    private void LoseMessages()
    {
        Fault("loss");
        _network.Loss = Between(2, 40);
        _loop.After(Below(5 * Second), () => _network.Loss = 0);
    }

    private void Duplicate()
    {
        Fault("duplicates");
        _network.Duplicates = Between(5, 50);
        _loop.After(Below(10 * Second), () => _network.Duplicates = 0);
    }

    private void Spike()
    {
        Fault("delays");
        _network.Spikes = Between(2, 30);
        _network.MaxSpike = Between(20, 4000) * Millisecond;
        _loop.After(Below(8 * Second), () => _network.Spikes = 0);
    }

    private void ReorderOrNot()
    {
        Fault("reordering");
        _network.Reorders = !_network.Reorders;
    }
}

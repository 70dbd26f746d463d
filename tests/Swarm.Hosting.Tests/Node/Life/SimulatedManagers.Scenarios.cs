// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Tests.Life;

/// <summary>Sequences of faults that random scenarios seldom contain.</summary>
internal sealed partial class SimulatedManagers
{
    private const string NewAddress = "10.1.0.1:4242";

    /// <summary>
    /// Promotes a worker. As soon as it has the empty log of a manager, it restarts at another address. The managers cannot decide anything
    /// until they find each other.
    /// </summary>
    /// <returns>The time from the restart until the new manager has received the cluster state.</returns>
    public TimeSpan PromoteAndMove(SimulatedNode node)
    {
        _operator.SetRole(node, NodeRole.Manager);
        _loop.RunUntil(() => node.Place.State.HasKeys, Limit);
        node.Place.Address = NewAddress;
        Restart(node, isNoticed: true);
        DateTimeOffset start = _loop.Now;
        _loop.RunUntil(() => node.Node.Manager is not null, Limit);
        return _loop.Now - start;
    }

    /// <summary>Promotes a worker, and observes what the leader says about it until it can vote.</summary>
    /// <returns>The different values, in order.</returns>
    public IReadOnlyList<(RaftMemberStatus.Types.Reachability Reachability, bool IsVoter)> PromoteAndObserve(SimulatedNode node)
    {
        var seen = new List<(RaftMemberStatus.Types.Reachability Reachability, bool IsVoter)>();
        _operator.SetRole(node, NodeRole.Manager);
        _loop.RunUntil(
            () =>
            {
                if (ManagerKit.MemberOf(node.Node, Leader!.Node) is { } member)
                {
                    (RaftMemberStatus.Types.Reachability, bool IsVoter) now = (
                        member.Reachability,
                        Leader.Node.Life.Consensus!.Node.Members.Voters.Contains(member.RaftId)
                    );
                    if (seen.Count == 0 || seen[^1] != now)
                    {
                        seen.Add(now);
                    }

                    return now == (RaftMemberStatus.Types.Reachability.Reachable, true);
                }

                return false;
            },
            Limit
        );
        return seen;
    }

    /// <summary>Runs until a condition is true. It is checked ten times in each simulated second.</summary>
    /// <returns>The simulated time that has passed.</returns>
    public TimeSpan RunUntil(Func<bool> condition)
    {
        DateTimeOffset start = _loop.Now;
        while (!condition())
        {
            _loop.RunFor(
                _loop.Now - start < Limit ? CheckInterval / 10 : throw new TimeoutException($"the condition stays false\n{History}")
            );
        }

        return _loop.Now - start;
    }

    /// <summary>Lets simulated time pass.</summary>
    public void RunFor(TimeSpan time) => _loop.RunFor(time);

    /// <summary>Deletes the state directory of a node. The machine starts again, and joins as a worker. The operator does nothing else.</summary>
    public void JoinAsWorkerAfterLoss(SimulatedNode node)
    {
        TurnOff(node, isNoticed: true);
        node.Place.Erase();
        Start(node);
        node.Id = "";
        _operator.SetRole(node, NodeRole.Worker);
    }

    /// <summary>Makes all nodes managers.</summary>
    public void PromoteAll() => Promote(Nodes);

    /// <summary>Interrupts the network between two nodes.</summary>
    public void Cut(SimulatedNode one, SimulatedNode other) => _network.Cut(one.Name, other.Name);

    /// <summary>Drops new connections to the address of a node that is off. Otherwise, the network refuses them at once.</summary>
    public void Silence(SimulatedNode node) => _network.Isolate(node.Place.Address.Split(':')[0]);

    /// <summary>Makes some nodes managers.</summary>
    public void Promote(IEnumerable<SimulatedNode> nodes)
    {
        foreach (SimulatedNode node in nodes)
        {
            _operator.SetRole(node, NodeRole.Manager);
        }

        Settle(TimeSpan.Zero);
    }

    /// <summary>
    /// Promotes all nodes of a cluster with three nodes. While one manager is off, another manager gets a new address and becomes the
    /// leader. Then the first manager starts again. It knows only the old address of the leader.
    /// </summary>
    /// <param name="off">The manager that is off for some time.</param>
    /// <param name="moved">The manager that gets a new address.</param>
    /// <returns>The time from the start of the first manager until its log contains the new address of the leader.</returns>
    /// <exception cref="TimeoutException">The manager with the new address did not become the leader.</exception>
    public TimeSpan MoveLeaderWhileOff(SimulatedNode off, SimulatedNode moved)
    {
        PromoteAll();
        TurnOff(off, isNoticed: true);
        moved.Place.Address = NewAddress;
        Restart(moved, isNoticed: true);
        SimulatedNode other = Nodes.Single(n => n != off && n != moved);
        DateTimeOffset end = _loop.Now + Limit;
        do
        {
            if (_loop.Now >= end)
            {
                throw new TimeoutException($"{moved.Name} does not become the leader\n{History}");
            }

            // The restart causes an election. Each of the two running managers can win it.
            Restart(other, isNoticed: true);
            _loop.RunUntil(() => Leader is not null && HasAddressOf(other, moved), Limit);
        } while (Leader != moved);

        DateTimeOffset start = _loop.Now;
        Start(off);
        _loop.RunUntil(() => HasAddressOf(off, moved), Limit);
        return _loop.Now - start;
    }

    private static bool HasAddressOf(SimulatedNode manager, SimulatedNode moved) =>
        ManagerKit.MemberOf(moved.Node, manager.Node)?.Addr == moved.Place.Address;
}

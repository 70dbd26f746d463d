// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Tests.Lifecycle;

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
        Loop.RunUntil(() => node.Directory.Manager.HasKeys, Limit);
        node.Endpoint = NewAddress;
        Restart(node, isNoticed: true);
        DateTimeOffset start = Loop.Now;
        Loop.RunUntil(() => node.Node.Manager is not null, Limit);
        return Loop.Now - start;
    }

    /// <summary>Promotes a worker, and observes what the leader says about it until it can vote.</summary>
    /// <returns>The different values, in order.</returns>
    public IReadOnlyList<(RaftMemberStatus.Types.Reachability Reachability, bool IsVoter)> PromoteAndObserve(SimulatedNode node)
    {
        var seen = new List<(RaftMemberStatus.Types.Reachability Reachability, bool IsVoter)>();
        _operator.SetRole(node, NodeRole.Manager);
        Loop.RunUntil(
            () =>
            {
                if (NodeWorld.MemberOf(node.Node, FindLeader()!.Node) is { } member)
                {
                    (RaftMemberStatus.Types.Reachability, bool IsVoter) now = (
                        member.Reachability,
                        FindLeader()!.Node.Lifecycle.Consensus!.Node.Members.Voters.Contains(member.RaftId)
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
        DateTimeOffset start = Loop.Now;
        while (!condition())
        {
            Loop.RunFor(
                Loop.Now - start < Limit ? CheckInterval / 10 : throw new TimeoutException($"the condition stays false\n{History}")
            );
        }

        return Loop.Now - start;
    }

    /// <summary>Deletes the state directory of a node. The machine starts again, and joins as a worker. The operator does nothing else.</summary>
    public void JoinAsWorkerAfterLoss(SimulatedNode node)
    {
        Kill(node);
        node.Directory = MachineDirectory.Create();
        Start(node);
        node.Id = "";
        _operator.SetRole(node, NodeRole.Worker);
    }

    /// <summary>Makes all nodes managers.</summary>
    public void PromoteAll() => Promote(Machines);

    /// <summary>Interrupts the network between two nodes.</summary>
    public void Cut(SimulatedNode one, SimulatedNode other) => Network.Cut(one.Name, other.Name);

    /// <summary>Drops new connections to the address of a node that is off. Otherwise, the network refuses them at once.</summary>
    public void Silence(SimulatedNode node) => Network.Isolate(node.Address.ToString());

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
        Kill(off);
        moved.Endpoint = NewAddress;
        Restart(moved, isNoticed: true);
        SimulatedNode other = Machines.Single(n => n != off && n != moved);
        DateTimeOffset end = Loop.Now + Limit;
        do
        {
            if (Loop.Now >= end)
            {
                throw new TimeoutException($"{moved.Name} does not become the leader\n{History}");
            }

            // The restart causes an election. Each of the two running managers can win it.
            Restart(other, isNoticed: true);
            Loop.RunUntil(() => FindLeader() is not null && HasAddressOf(other, moved), Limit);
        } while (FindLeader() != moved);

        DateTimeOffset start = Loop.Now;
        Start(off);
        Loop.RunUntil(() => HasAddressOf(off, moved), Limit);
        return Loop.Now - start;
    }

    private static bool HasAddressOf(SimulatedNode manager, SimulatedNode moved) =>
        NodeWorld.MemberOf(moved.Node, manager.Node)?.Addr == moved.Endpoint;
}

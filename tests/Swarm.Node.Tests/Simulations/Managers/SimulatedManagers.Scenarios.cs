// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>Fault sequences that random scenarios rarely produce.</summary>
internal sealed partial class SimulatedManagers
{
    private const string NewAddress = "10.1.0.1:4242";

    /// <summary>
    /// Promotes a worker, and restarts it at a different address as soon as it has created its empty Raft log. The managers cannot commit
    /// anything until they find each other.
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

    /// <summary>Promotes a worker, and records the status that the leader reports for it until it can vote.</summary>
    /// <returns>The distinct values, in order.</returns>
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

    /// <summary>Runs until a condition is true, checking it ten times per simulated second.</summary>
    /// <returns>The elapsed simulated time.</returns>
    public TimeSpan RunUntil(Func<bool> condition)
    {
        DateTimeOffset start = Loop.Now;
        while (!condition())
        {
            Loop.RunFor(
                Loop.Now - start < Limit ? CheckInterval / 10 : throw new TimeoutException($"the condition was never met\n{History}")
            );
        }

        return Loop.Now - start;
    }

    /// <summary>Deletes a node's state directory. The machine restarts and joins as a worker, with no further operator action.</summary>
    public void JoinAsWorkerAfterLoss(SimulatedNode node)
    {
        Kill(node);
        node.Directory = MachineDirectory.Create();
        Start(node);
        node.Id = "";
        _operator.SetRole(node, NodeRole.Worker);
    }

    public void PromoteAll() => Promote(Machines);

    /// <summary>Cuts the network between two nodes.</summary>
    public void Cut(SimulatedNode one, SimulatedNode other) => Network.Cut(one.Name, other.Name);

    /// <summary>Silently drops new connections to an offline node, which the network would otherwise refuse immediately.</summary>
    public void Silence(SimulatedNode node) => Network.Isolate(node.Address.ToString());

    public void Promote(IEnumerable<SimulatedNode> nodes)
    {
        foreach (SimulatedNode node in nodes)
        {
            _operator.SetRole(node, NodeRole.Manager);
        }

        Settle(TimeSpan.Zero);
    }

    /// <summary>
    /// Promotes all nodes of a three-node cluster. While one manager is offline, another gets a new address and becomes the leader. The
    /// first manager then restarts, knowing only the leader's old address.
    /// </summary>
    /// <param name="off">The manager that is temporarily offline.</param>
    /// <param name="moved">The manager that gets a new address.</param>
    /// <returns>The time from the first manager's restart until its log contains the leader's new address.</returns>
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
                throw new TimeoutException($"{moved.Name} did not become the leader\n{History}");
            }

            // The restart triggers an election, which either of the two running managers can win.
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

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Hosting.Tests.Lifecycle;

/// <summary>An operator command or a fault for <see cref="SimulatedManagers"/>.</summary>
/// <param name="Kind">The kind of action.</param>
/// <param name="Node">The index of the node.</param>
/// <param name="Other">The index of a second node, for actions that affect the link between two nodes.</param>
/// <param name="Role">The role in which a node rejoins.</param>
/// <param name="IsNoticed">True if the other nodes notice a crash immediately; false if they notice it only after a timeout.</param>
/// <param name="Address">The new address of a node that moves.</param>
/// <param name="Pause">The simulated time until the next action.</param>
internal sealed record SimulatedAction(
    SimulatedActionKind Kind,
    int Node,
    int Other,
    NodeRole Role,
    bool IsNoticed,
    string Address,
    TimeSpan Pause
)
{
    private const ulong LossStream = 1;
    private const int ActionsPerLoss = 6;

    // Promotions are more frequent than demotions and removals. Otherwise the cluster would often have only one manager.
    private static readonly SimulatedActionKind[] Kinds =
    [
        SimulatedActionKind.Promote,
        SimulatedActionKind.Promote,
        SimulatedActionKind.Promote,
        SimulatedActionKind.Promote,
        SimulatedActionKind.Demote,
        SimulatedActionKind.Demote,
        SimulatedActionKind.Restart,
        SimulatedActionKind.Restart,
        SimulatedActionKind.ChangeAddress,
        SimulatedActionKind.ChangeAddress,
        SimulatedActionKind.TurnOff,
        SimulatedActionKind.Isolate,
        SimulatedActionKind.Cut,
        SimulatedActionKind.Heal,
        SimulatedActionKind.Heal,
        SimulatedActionKind.JoinAgain,
        SimulatedActionKind.Remove,
    ];

    /// <summary>Creates random actions. The same seed produces the same actions.</summary>
    /// <param name="seed">The seed for all random choices.</param>
    /// <param name="nodes">The number of nodes, at least 2.</param>
    /// <param name="count">The number of actions.</param>
    public static IReadOnlyList<SimulatedAction> CreateActions(ulong seed, int nodes, int count)
    {
        var random = new SeededRandom(seed);
        var losses = new SeededRandom(seed, LossStream);
        return
        [
            .. Enumerable
                .Range(1, count)
                .Select(number =>
                {
                    SimulatedAction action = Create(random, nodes, number);
                    return losses.Next(ActionsPerLoss) == 0 ? action with { Kind = SimulatedActionKind.LoseDirectory } : action;
                }),
        ];
    }

    /// <inheritdoc/>
    public override string ToString() =>
        Kind switch
        {
            SimulatedActionKind.ChangeAddress => $"{Kind} node-{Node + 1} to {Address}",
            SimulatedActionKind.Cut => $"{Kind} node-{Node + 1} from node-{Other + 1}",
            SimulatedActionKind.Heal => $"{Kind}",
            SimulatedActionKind.JoinAgain => $"{Kind} node-{Node + 1} as {Role}",
            _ => $"{Kind} node-{Node + 1}",
        };

    // Draws every random number for every action, so that changing one kind does not affect the other actions.
    private static SimulatedAction Create(SeededRandom random, int nodes, int number)
    {
        SimulatedActionKind kind = Kinds[random.Next(Kinds.Length)];
        int node = random.Next(nodes);
        int other = (node + 1 + random.Next(nodes - 1)) % nodes;
        NodeRole role = random.Next(2) == 0 ? NodeRole.Worker : NodeRole.Manager;
        bool isNoticed = random.Next(2) == 0;

        // Many bugs appear only when two actions nearly coincide.
        TimeSpan longest = random.Next(3) == 0 ? TimeSpan.FromMilliseconds(200) : TimeSpan.FromSeconds(10);
        return new SimulatedAction(
            kind,
            node,
            other,
            role,
            isNoticed,
            $"10.1.0.{number}:4242",
            random.NextTimeSpan(TimeSpan.Zero, longest)
        );
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Availability = Swarm.Api.NodeSpec.Types.Availability;

namespace Swarm.Testing.Tests.Histories;

/// <summary>Operator requests for nodes.</summary>
internal static class NodeSteps
{
    private const int MaxNodes = 7;

    public static IReadOnlyList<Operation> All { get; } =
    [
        new("drain a node", 4, Drain),
        new("pause a node", 1, static history => SetAvailability(history, Availability.Pause)),
        new("activate a node", 5, static history => SetAvailability(history, Availability.Active)),
        new("label a node", 2, Label),
        new("add a node", 1, Add),
    ];

    /// <summary>Gets whether another node can join. The join tokens change with the root certificate.</summary>
    public static bool CanAdd(HistoryCluster history) =>
        history.Cluster.Nodes.Count < MaxNodes && history.State.All<Cluster>().Single().RootCa.RootRotation is null;

    private static bool Drain(HistoryCluster history)
    {
        if (history.Pick(Nodes(history).Where(static n => n.Spec.Availability != Availability.Drain)) is not { } node)
        {
            return false;
        }

        TimeSpan? deadline = history.Random.Next(2) == 0 ? null : TimeSpan.FromSeconds(history.Random.Next(20) * 3);
        history.Rules.Deadlines[node.Id] = history.Cluster.Loop.Now + (deadline ?? TimeSpan.FromHours(1));
        history.TryCall(() => history.Client.Drains.StartAsync(node.Id, deadline));
        return true;
    }

    private static bool SetAvailability(HistoryCluster history, Availability availability)
    {
        if (history.Pick(Nodes(history).Where(n => n.Spec.Availability != availability)) is not { } node)
        {
            return false;
        }

        history.TryCall(() => history.Client.Nodes.UpdateAsync(node.Id, spec => spec.Availability = availability));
        return true;
    }

    private static bool Label(HistoryCluster history)
    {
        Node node = history.Pick(Nodes(history))!;
        string zone = $"zone-{history.Random.Next(3)}";
        history.TryCall(() =>
            history.Client.Nodes.UpdateAsync(node.Id, spec => (spec.Annotations ??= new Annotations()).Labels["zone"] = zone)
        );
        return true;
    }

    private static bool Add(HistoryCluster history)
    {
        if (!CanAdd(history))
        {
            return false;
        }

        history.Cluster.AddWorker();
        return true;
    }

    // A node that never opened a session has no description.
    private static IEnumerable<Node> Nodes(HistoryCluster history) =>
        history
            .State.All<Node>()
            .Where(static n => n.Description is not null)
            .OrderBy(static n => n.Description.Hostname, StringComparer.Ordinal);
}

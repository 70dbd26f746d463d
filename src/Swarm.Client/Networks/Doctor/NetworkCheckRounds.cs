// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Client;

/// <summary>A network that nodes could not join for a check.</summary>
/// <param name="Reason">
/// The reason reported by the managers, such as <c>network front has no free addresses. Remove tasks from this network</c>.
/// </param>
internal sealed record SkippedNetwork(Network Network, string Reason);

/// <summary>The results of a check.</summary>
/// <param name="Networks">The networks that were checked, excluding the ingress network.</param>
/// <param name="Nodes">The per-node results.</param>
/// <param name="Skipped">The networks that were not checked.</param>
internal sealed record NetworkCheckOutcome(
    IReadOnlyList<Network> Networks,
    IReadOnlyList<NodeCheckResults> Nodes,
    IReadOnlyList<SkippedNetwork> Skipped
);

/// <summary>
/// Reruns the checks without any network that nodes cannot join. A probe task joins all networks, so one that has run out of addresses
/// would otherwise block checking the rest.
/// </summary>
internal static class NetworkCheckRounds
{
    /// <summary>Runs the checks until all nodes can join the remaining networks.</summary>
    /// <param name="state">The cluster state.</param>
    /// <param name="networks">The selected networks.</param>
    /// <param name="check">Runs one round of checks on the given state and networks.</param>
    /// <returns>The results of the last round.</returns>
    public static async Task<NetworkCheckOutcome> RunAsync(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        Func<NetworkSnapshot, IReadOnlyList<Network>, Task<IReadOnlyList<NodeCheckResults>>> check
    )
    {
        var skipped = new List<SkippedNetwork>();
        while (NetworkCheckPlan.HasNetworks(state, networks))
        {
            IReadOnlyList<NodeCheckResults> nodes = await check(state, networks);
            if (FindObstacle(state, networks, nodes) is not { } obstacle)
            {
                return new NetworkCheckOutcome(networks, nodes, skipped);
            }

            skipped.Add(obstacle);
            networks = [.. networks.Where(n => n.Id != obstacle.Network.Id)];
            state = state.Without(obstacle.Network);
        }

        return new NetworkCheckOutcome(networks, [], skipped);
    }

    private static SkippedNetwork? FindObstacle(
        NetworkSnapshot state,
        IReadOnlyList<Network> networks,
        IReadOnlyList<NodeCheckResults> nodes
    )
    {
        Network[] joined = state.Ingress is { } ingress ? [.. networks, ingress] : [.. networks];
        IEnumerable<SkippedNetwork> obstacles =
            from node in nodes
            from network in joined
            where node.Missing?.NetworkId == network.Id
            select new SkippedNetwork(network, node.Missing!.Value.Problem);
        return obstacles.FirstOrDefault();
    }
}

/// <summary>The results of the checks on one node.</summary>
/// <param name="Error">Why the node did not complete its checks. Empty if it did.</param>
internal sealed record NodeCheckResults(Node Node, string Error, IReadOnlyList<NetworkCheckResult> Results)
{
    /// <summary>Gets the node's display name.</summary>
    public string Name => NameText.Of(Node);

    /// <summary>
    /// Gets whether the probe task is stuck waiting for the managers to allocate a resource, which cannot be fixed on the node.
    /// </summary>
    public bool IsWaiting { get; init; }

    /// <summary>Gets the network that is blocking the probe task and the reason, or null if there is none.</summary>
    public (string NetworkId, string Problem)? Missing { get; init; }

    /// <summary>
    /// Gets whether the node reports that it cannot encrypt traffic, for example because its kernel lacks ESP support. If so, its tasks
    /// cannot reach other nodes over encrypted networks.
    /// </summary>
    public bool CannotEncrypt => Of(NetworkCheckKind.Node).Any(static r => r.Value == NetworkCheckResult.CannotEncrypt);

    public IEnumerable<NetworkCheckResult> Of(NetworkCheckKind kind) => Results.Where(r => r.Check.Kind == kind);
}

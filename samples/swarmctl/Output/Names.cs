// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.RegularExpressions;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Finds the names of services, nodes and networks by their ids.</summary>
/// <param name="services">The services by id.</param>
/// <param name="nodes">The names of nodes by id.</param>
/// <param name="networks">The names of networks by id.</param>
internal sealed partial class Names(
    IReadOnlyDictionary<string, Service> services,
    IReadOnlyDictionary<string, string> nodes,
    IReadOnlyDictionary<string, string> networks
)
{
    private static readonly Dictionary<string, string> _none = [];

    /// <summary>Reads the names from the cluster.</summary>
    /// <param name="resolve">False to use ids instead of names.</param>
    /// <param name="cancellationToken">Stops the call.</param>
    public static async Task<Names> ReadAsync(SwarmClient client, bool resolve, CancellationToken cancellationToken)
    {
        if (!resolve)
        {
            return new Names(new Dictionary<string, Service>(), _none, _none);
        }

        IReadOnlyList<Service> services = await client.Services.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Node> nodes = await client.Nodes.ListAsync(cancellationToken: cancellationToken);
        IReadOnlyList<Network> networks = await client.Networks.ListAsync(cancellationToken: cancellationToken);
        return new Names(
            services.ToDictionary(static s => s.Id),
            nodes.ToDictionary(static n => n.Id, NodeName),
            networks.ToDictionary(static n => n.Id, static n => n.Spec?.Annotations?.Name ?? "")
        );
    }

    /// <summary>Sorts objects by their names. Numbers count with their value, so node-2 is before node-10.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="name">Gets the name of an object.</param>
    /// <returns>The sorted objects. Objects with the same name keep their order.</returns>
    public static T[] Sort<T>(IEnumerable<T> objects, Func<T, string> name) =>
        [.. objects.OrderBy(o => SortKey(name(o)), StringComparer.Ordinal)];

    /// <summary>Gets a text that sorts like a name, and numbers in the name by their value. Compare it by ordinals.</summary>
    /// <returns>The text.</returns>
    public static string SortKey(string name) => Number().Replace(name, static n => n.Value.PadLeft(20, '0'));

    /// <summary>Gets the name of a node. If the node has no name, this is its hostname.</summary>
    /// <returns>The name; empty for none.</returns>
    public static string NodeName(Node node) =>
        node.Spec?.Annotations is { Name.Length: > 0 } annotations ? annotations.Name : node.Description?.Hostname ?? "";

    /// <summary>Gets the name of a service.</summary>
    /// <param name="id">The id of the service.</param>
    /// <returns>The name, or the id if the name is unknown.</returns>
    public string Service(string id) =>
        services.TryGetValue(id, out Service? service) && ObjectNaming.GetName(service) is { Length: > 0 } name ? name : id;

    /// <summary>Gets whether the slot of a task has a number. In global services, each node is a slot.</summary>
    /// <returns>True if it has a number.</returns>
    public bool HasSlotNumber(ClusterTask task) => task.HasSlotNumber(services.GetValueOrDefault(task.ServiceId));

    /// <summary>Gets the part of the name of a task that identifies its slot.</summary>
    /// <returns>The number of the slot, or the name of the node.</returns>
    public string Slot(ClusterTask task) => HasSlotNumber(task) ? task.Slot.ToString(CultureInfo.InvariantCulture) : Node(task.NodeId);

    /// <summary>Gets the name of a node.</summary>
    /// <param name="id">The id of the node.</param>
    /// <returns>The name, or the id if the name is unknown.</returns>
    public string Node(string id) => Name(nodes, id);

    /// <summary>Gets the name of a network.</summary>
    /// <param name="id">The id of the network.</param>
    /// <returns>The name, or the id if the name is unknown.</returns>
    public string Network(string id) => Name(networks, id);

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Number();

    private static string Name(IReadOnlyDictionary<string, string> names, string id) =>
        names.TryGetValue(id, out string? name) && name.Length > 0 ? name : id;
}

// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using System.Text.RegularExpressions;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Samples.Swarmctl;

/// <summary>Maps service, node and network IDs to names.</summary>
/// <param name="services">Services keyed by ID.</param>
/// <param name="nodes">Node names keyed by ID.</param>
/// <param name="networks">Network names keyed by ID.</param>
internal sealed partial class Names(
    IReadOnlyDictionary<string, Service> services,
    IReadOnlyDictionary<string, string> nodes,
    IReadOnlyDictionary<string, string> networks
)
{
    private static readonly Dictionary<string, string> _none = [];

    /// <summary>Reads the names from the cluster.</summary>
    /// <param name="resolve">False to skip the lookup and display IDs instead.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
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

    /// <summary>Sorts objects by name in natural order, so node-2 comes before node-10.</summary>
    /// <typeparam name="T">The type of the objects.</typeparam>
    /// <param name="name">Gets the name of an object.</param>
    /// <returns>The sorted objects. The sort is stable.</returns>
    public static T[] Sort<T>(IEnumerable<T> objects, Func<T, string> name) =>
        [.. objects.OrderBy(o => SortKey(name(o)), StringComparer.Ordinal)];

    /// <summary>Gets a key that puts names in natural order when compared ordinally.</summary>
    /// <returns>The name with its numbers zero-padded.</returns>
    public static string SortKey(string name) => Number().Replace(name, static n => n.Value.PadLeft(20, '0'));

    /// <summary>Gets a node's name, falling back to its hostname.</summary>
    /// <returns>The name, or an empty string if the node has neither.</returns>
    public static string NodeName(Node node) =>
        node.Spec?.Annotations is { Name.Length: > 0 } annotations ? annotations.Name : node.Description?.Hostname ?? "";

    /// <summary>Gets the name of a service.</summary>
    /// <param name="id">The service ID.</param>
    /// <returns>The name, or the ID if the name is unknown.</returns>
    public string Service(string id) =>
        services.TryGetValue(id, out Service? service) && ObjectNaming.GetName(service) is { Length: > 0 } name ? name : id;

    /// <summary>Determines whether a task has a slot number. Tasks of global services are identified by node instead.</summary>
    /// <returns>True if the task has a slot number.</returns>
    public bool HasSlotNumber(ClusterTask task) => task.HasSlotNumber(services.GetValueOrDefault(task.ServiceId));

    /// <summary>Gets the slot portion of a task's name.</summary>
    /// <returns>The slot number or node name.</returns>
    public string Slot(ClusterTask task) => HasSlotNumber(task) ? task.Slot.ToString(CultureInfo.InvariantCulture) : Node(task.NodeId);

    /// <summary>Gets the name of a node.</summary>
    /// <param name="id">The node ID.</param>
    /// <returns>The name, or the ID if the name is unknown.</returns>
    public string Node(string id) => Name(nodes, id);

    /// <summary>Gets the name of a network.</summary>
    /// <param name="id">The network ID.</param>
    /// <returns>The name, or the ID if the name is unknown.</returns>
    public string Network(string id) => Name(networks, id);

    [GeneratedRegex("[0-9]+")]
    private static partial Regex Number();

    private static string Name(IReadOnlyDictionary<string, string> names, string id) =>
        names.TryGetValue(id, out string? name) && name.Length > 0 ? name : id;
}

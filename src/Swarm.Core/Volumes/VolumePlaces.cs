// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Finds out which nodes have which local volumes. Has no side effects.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class VolumePlaces
{
    /// <summary>Lists each volume that a node reports or a location names, with its node, its slots and its locations.</summary>
    public static IEnumerable<(StoredData Volume, DataLocation[] Locations)> List(
        IReadOnlyCollection<Node> nodes,
        IEnumerable<DataLocation> locations,
        IEnumerable<Service> services
    )
    {
        Dictionary<string, Node> byId = nodes.ToDictionary(static node => node.Id, StringComparer.Ordinal);
        ILookup<string, Node> byEngine = nodes.Where(static node => !IsLost(node)).ToLookup(EngineVolumes.GetEngineId);
        ILookup<string, Node> byHostname = nodes.Where(static node => !IsLost(node)).ToLookup(static n => n.Description?.Hostname ?? "");
        ILookup<string, ServiceSpec> specs = services.ToLookup(ObjectNaming.GetName, static service => service.Spec);
        IReadOnlyDictionary<string, string> replaced = nodes.FindReplaced();
        ILookup<(string Volume, string NodeId), DataLocation> recorded = locations
            .Where(location => !byId.TryGetValue(location.NodeId, out Node? node) || !DataLocationRecords.IsDeleted(location, node))
            .ToLookup(location => (location.Volume, FindNodeId(location)));
        IEnumerable<(string Volume, string NodeId)> reported =
            from node in nodes
            where !replaced.ContainsKey(node.Id)
            from volume in EngineVolumes.GetNames(node)
            select (volume, node.Id);
        foreach ((string name, string nodeId) in reported.Union(recorded.Select(static group => group.Key)))
        {
            DataLocation[] here = [.. recorded[(name, nodeId)]];
            DataLocation[] slots = Array.FindAll(here, static location => !DataLocationRecords.IsStandalone(location));
            Node? node = byId.GetValueOrDefault(nodeId);
            var volume = new StoredData
            {
                Name = name,
                NodeId = nodeId,
                NodeName = node is null ? here[0].Hostname : ObjectNaming.GetName(node),
                IsNodeLost = IsLost(node),
                IsNodeRemoved = node is null,
                Slots = { slots.Select(NameSlot) },
                FormerSlots = { slots.Where(slot => !specs[slot.Service].Any(spec => HasSlot(spec, slot))).Select(NameSlot) },
            };
            yield return (volume, here);
        }

        // The location's machine may have rejoined under another ID.
        string FindNodeId(DataLocation location)
        {
            if (!IsLost(byId.GetValueOrDefault(location.NodeId)))
            {
                return location.NodeId;
            }

            IEnumerable<Node> candidates = location.EngineId.Length > 0 ? byEngine[location.EngineId] : byHostname[location.Hostname];
            Node[] rejoined = [.. candidates.Where(node => DataLocationRecords.HasRejoinedAs(location, node))];
            return rejoined.Length == 1 ? rejoined[0].Id : location.NodeId;
        }
    }

    /// <summary>Gets whether a service still has a location's slot.</summary>
    /// <remarks>
    /// Any slot can come back in a service scaled to zero. After a scale-down, a service that is not pinned to its data can keep slot
    /// numbers above its replica count.
    /// </remarks>
    public static bool HasSlot(ServiceSpec service, DataLocation location) =>
        LocalVolumes.GetSources(service.Task).Contains(location.Source)
        && !(
            service.Replicated?.Replicas > 0
            && location.Slot > service.Replicated.Replicas
            && LocalVolumes.IsPinned(service, location.Source)
        );

    private static bool IsLost(Node? node) => node is null || node.Status?.State == NodeStatus.Types.State.Down;

    private static string NameSlot(DataLocation location) => $"{location.Service}.{location.Slot}";
}

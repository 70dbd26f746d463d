// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Finds the node that holds a task's local volumes. This type is not thread-safe.</summary>
/// <remarks>This cannot be a plugin, because a plugin makes one decision for all of a service's slots.</remarks>
internal sealed partial class DataAffinity(NodeSet nodes, PluginSet plugins, PlacementContext context)
{
    /// <summary>The pseudo-plugin name used in a <see cref="FailureCount"/>.</summary>
    public const string Name = "local-volumes";

    private readonly ClusterTask _task = context.Task;
    private readonly string _service = context.Task.ServiceAnnotations?.Name ?? "";

    /// <summary>Selects the node that the task requires or prefers because of its data.</summary>
    /// <param name="isAvoided">Returns true for nodes that should not be preferred because tasks have been failing there.</param>
    /// <param name="failure">Why the task must wait, or null if it can start.</param>
    /// <returns>A suitable node that holds the data, or null if the task must wait or can start anywhere.</returns>
    public NodeInfo? Select(Func<NodeInfo, bool> isAvoided, out PlacementFailure? failure)
    {
        failure = null;
        if (context.Get<Service>(_task.ServiceId)?.Spec is not { } service)
        {
            return SelectForStandalone(out failure);
        }

        NodeInfo? required = null;
        NodeInfo? preferred = null;
        foreach (string source in LocalVolumes.GetSources(_task.Spec))
        {
            bool mustStay = LocalVolumes.IsPinned(service, source);
            if (FindLocation(service, source) is not { } location)
            {
                // Replicas that share a volume name must not all follow the first replica to its node.
                bool isOwnVolume = LocalVolumes.HasOneReplica(service) || source.Contains(".Task.Slot", StringComparison.Ordinal);
                preferred ??= isOwnVolume ? FindExistingVolume(source) : null;
                continue;
            }

            NodeInfo? node = FindNode(location);
            if (!mustStay)
            {
                preferred ??= node is not null && !isAvoided(node) && Accepts(node) ? node : null;
                continue;
            }

            failure = Check(location, node, required);
            if (failure is not null)
            {
                return null;
            }

            required = node;
        }

        foreach (string source in LocalVolumes.GetColocatedSources(service, _task.Spec))
        {
            if (DataLocationRecords.FindWritten(_task, source, context.Services, context.Get<Resource>) is not { } location)
            {
                preferred ??= LocalVolumes.HasOneReplica(service) ? FindExistingVolume(source) : null;
                continue;
            }

            NodeInfo? node = FindNode(location);
            failure = Check(location, node, required);
            if (failure is not null)
            {
                return null;
            }

            required = node;
        }

        return required ?? preferred;
    }

    private DataLocation? FindLocation(ServiceSpec service, string source) =>
        DataLocationRecords.Read(context.Get<Resource>(DataLocationRecords.GetId(service, _task, source)));

    // Finds a volume with no location record: one that predates the service, is used by another service or was copied manually.
    private NodeInfo? FindExistingVolume(string source) =>
        nodes.Nodes.FirstOrDefault(n => EngineVolumes.Has(n.Node, LocalVolumes.GetName(source, _task, n.Node)) == true && Accepts(n));

    private NodeInfo? FindNode(DataLocation location)
    {
        NodeInfo? former = nodes.TryGetNode(location.NodeId, out NodeInfo? known) ? known : null;
        if (former is not null && !IsDown(former) && !DataLocationRecords.IsDeleted(location, former.Node))
        {
            return former;
        }

        NodeInfo[] later = [.. nodes.Nodes.Where(n => !IsDown(n) && DataLocationRecords.HasRejoinedAs(location, n.Node))];
        NodeInfo? sameName = Array.Find(later, n => n.Node.Description.Hostname == location.Hostname);
        NodeInfo? only = later.Length == 1 ? later[0] : null;
        return sameName ?? only ?? former;
    }

    private static bool IsDown(NodeInfo node) => node.Node.Status?.State == NodeStatus.Types.State.Down;

    private bool Accepts(NodeInfo node) => plugins.Filter(context, node, out _) is null;

    private PlacementFailure? Check(DataLocation location, NodeInfo? node, NodeInfo? required)
    {
        string name = UntrustedText.Sanitize(node?.Node.Description?.Hostname ?? location.Hostname);

        // Name the node early, because "docker service ps" truncates the message to 30 characters.
        string data = $"its data is on {name} (volume {location.Volume})";
        NodeInfo[] namesakes = node is null || IsDown(node) ? FindLiveNodes(location.Hostname) : [];
        if (Array.Exists(namesakes, n => LacksVolume(n, location)))
        {
            return WaitForDeleted($"its data was on {name}, which has rejoined without the volume {location.Volume}{StartOverHint}");
        }

        if (namesakes.Length > 0)
        {
            string state = node is null ? "was removed" : "is DOWN";
            return Wait(
                $"its data is on an earlier {name} (volume {location.Volume}), which {state}. "
                    + $"The current {name} has not reported the same Docker Engine and volume{StartOverHint}"
            );
        }

        if (node is null)
        {
            return Wait($"{data}, which is not in the cluster{StartOverHint}");
        }

        if (VolumeLockFilter.DescribeLock(context, node) is { } locked)
        {
            return Wait(locked, PlacementReason.VolumeNotAvailable, PlacementFailure.LockPlugin);
        }

        if (!node.IsReady)
        {
            return Wait($"{data}, which is {DescribeState(node.Node)}");
        }

        if (DataLocationRecords.IsDeleted(location, node.Node))
        {
            string other = DataLocationRecords.IsReplaced(location, node.Node)
                ? ": it was deleted, and a different volume now has its name"
                : "";
            return WaitForDeleted($"its data was on {name}, but the volume {location.Volume} no longer exists there{other}{StartOverHint}");
        }

        if (required is not null && required != node)
        {
            return Wait($"{data}, but another of the task's volumes is on a different node");
        }

        // Wait for the previous task, since two database instances on one volume would corrupt it.
        if (nodes.GetTasksWithVolumes(node).Any(other => IsStoppingPredecessor(other, location.Source)))
        {
            return Wait($"{data}, where the previous task is still stopping", PlacementReason.VolumeNotAvailable);
        }

        if (plugins.Filter(context, node, out int filter) is not { } reason)
        {
            return null;
        }

        var rejections = new Rejections();
        rejections.Add(filter, reason);
        FailureCount cause = plugins.Explain(context, rejections).Counts[0];
        return new PlacementFailure([.. Wait($"{data}, which cannot run it").Counts, cause], NodeChangeKinds.All);
    }

    private NodeInfo[] FindLiveNodes(string hostname) =>
        [.. nodes.Nodes.Where(n => !IsDown(n) && n.Node.Description?.Hostname == hostname)];

    private static bool LacksVolume(NodeInfo node, DataLocation location) =>
        EngineVolumes.Has(node.Node, location.Volume) == false || DataLocationRecords.IsReplaced(location, node.Node);

    private bool IsStoppingPredecessor(ClusterTask other, string source)
    {
        if (other.ServiceId.Length == 0 || !LocalVolumes.GetSources(_task.Spec).Contains(source))
        {
            return false;
        }

        if (other.ServiceAnnotations?.Name == _service)
        {
            return other.DesiredState > TaskState.Complete && other.Slot == _task.Slot;
        }

        // The predecessor may belong to the same service under its old name.
        return LocalVolumes.IsShareable(source)
            && LocalVolumes.GetSources(other.Spec).Contains(source)
            && (other.Slot == _task.Slot || !LocalVolumes.HasTemplate(source))
            && (other.DesiredState == TaskState.Remove || context.Get<Service>(other.ServiceId) is null);
    }

    private static string DescribeState(Node node) =>
        node switch
        {
            { Status.State: NodeStatus.Types.State.Down } => "DOWN",
            { Spec.Availability: NodeSpec.Types.Availability.Drain } => "drained",
            { Spec.Availability: NodeSpec.Types.Availability.Pause } => "paused",
            _ => "not READY",
        };

    private static PlacementFailure WaitForDeleted(string text) =>
        new(Wait(text).Counts, NodeChangeKinds.All) { WaitsFor = PendingReason.DeletedVolume };

    private static PlacementFailure Wait(string text, PlacementReason reason = PlacementReason.DataNotAvailable, string plugin = Name) =>
        new(
            [
                new FailureCount
                {
                    Plugin = plugin,
                    Reason = reason,
                    Nodes = 1,
                    Text = text,
                },
            ],
            NodeChangeKinds.All
        );
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Reflection;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>
/// Describes the process that runs a node: its version and instance, whether it is exiting, and whether it will come back. Thread-safe.
/// </summary>
/// <remarks>A node that is exiting is in the DISCONNECTED state with a <see cref="StatusReason"/> and receives no new tasks.</remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeProcesses
{
    /// <summary>The manager feature that accepts shutdown announcements (<c>swarm.ext.v1.Departure</c>).</summary>
    public const string DepartureFeature = "departure";

    /// <summary>The engine label that holds the version. All managers preserve engine labels.</summary>
    public const string VersionLabel = "swarm.ext.v1.node-version";

    /// <summary>
    /// The engine label that opts a node in to automatic promotion. Its value is the address the node would advertise as a manager, with
    /// port 0 if the port is chosen later.
    /// </summary>
    public const string ManagerAddressLabel = "swarm.ext.v1.manager-address";

    /// <summary>The engine label that identifies a node's application build.</summary>
    public const string BuildLabel = "swarm.ext.v1.build";

    /// <summary>The engine label that marks a peer. Its value indicates whether the state directory outlives the host.</summary>
    public const string PeerLabel = "swarm.ext.v1.peer";

    /// <summary>The <see cref="PeerLabel"/> value for a state directory that is deleted with its host.</summary>
    public const string EphemeralPeer = "ephemeral";

    /// <summary>The <see cref="PeerLabel"/> value for a state directory that outlives its host.</summary>
    public const string PersistentPeer = "persistent";

    /// <summary>The engine label that identifies the process holding the session. It changes each time the process starts.</summary>
    public const string InstanceLabel = "swarm.ext.v1.instance";

    /// <summary>The <see cref="SwarmException.Reason"/> used when a manager rejects a second process with the same identity.</summary>
    public const string CloneReason = "node-is-copy";

    /// <summary>The error message used when a manager rejects a second process with the same identity.</summary>
    public const string CloneMessage =
        "another machine is running with this node's identity, so this state directory is a copy. Do not include it in disk images";

    /// <summary>The engine label that holds <see cref="MemoryBudget.Memory"/>. A node sets it only if that limits the budget.</summary>
    public static readonly TypedLabel<long> MemoryLabel = TypedLabel.Number("swarm.ext.v1.memory", 0, long.MaxValue);

    /// <summary>The version of this package, for example <c>1.2.0</c>.</summary>
    public static string CurrentVersion { get; } =
        typeof(NodeProcesses).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion.Split('+')[0]
        ?? "";

    /// <summary>Gets whether a node's process appears to have exited without announcing a shutdown.</summary>
    /// <returns>True until the node reconnects or is marked down.</returns>
    public static bool HasExited(this Node node) =>
        node.Status?.State == NodeStatus.Types.State.Disconnected && node.Status.GetReason() == StatusReason.NodeExited;

    /// <summary>Gets whether a task was lost when its node's process exited. Container and process tasks survive such an exit.</summary>
    public static bool HasExitedWith(this Node node, ClusterTask task) =>
        node.HasExited() && RuntimeNames.Get(task.Spec) == RuntimeNames.InProcess;

    /// <summary>Gets whether a task is considered lost, because its node is down or it ran inside a node process that has exited.</summary>
    public static bool HasLost(this Node node, ClusterTask task) =>
        node.Status?.State == NodeStatus.Types.State.Down || node.HasExitedWith(task);

    /// <summary>Gets whether a node has announced its shutdown and is still stopping its tasks.</summary>
    /// <returns>True from the announcement until the node's session closes.</returns>
    public static bool IsLeaving(this Node node) =>
        node.Status?.State == NodeStatus.Types.State.Disconnected && node.Status.GetReason() == StatusReason.NodeStopping;

    /// <summary>Gets whether a node should stop its tasks gracefully because it is drained, or its host or cluster is stopping.</summary>
    public static bool IsDrainedOrLeaving(this Node node) =>
        node.Spec?.Availability == NodeSpec.Types.Availability.Drain || node.IsLeaving() || OtherCluster.IsClusterStopped(node);

    /// <summary>Gets whether a running task may stay on its node while a drain is still in progress.</summary>
    public static bool KeepsWhileDraining(this Node node, ClusterTask task) =>
        node.IsDraining()
        && task.Status?.State == TaskState.Running
        && !node.HasLost(task)
        && !node.IsLeaving()
        && !OtherCluster.IsClusterStopped(node);

    /// <summary>Gets whether all tasks must be evicted from a node. Pass null for a node that has been removed.</summary>
    public static bool MustBeEmpty(this Node? node) =>
        node is null || node.Status?.State == NodeStatus.Types.State.Down || node.IsDrainedOrLeaving();

    /// <summary>Gets whether a node is a peer, which joins its cluster using peer addresses and a shared secret.</summary>
    /// <remarks>Because a peer can rejoin without operator intervention, the leader may reassign its vote and remove it.</remarks>
    public static bool IsPeer(this Node node) => GetPeerLabel(node) is EphemeralPeer or PersistentPeer;

    /// <summary>Gets whether a node is a peer that will never come back once its host exits.</summary>
    public static bool IsEphemeral(this Node node) => GetPeerLabel(node) == EphemeralPeer;

    /// <summary>Gets whether a peer has announced its shutdown but is still running.</summary>
    public static bool IsHandingOver(this Node node) => node.IsPeer() && node.IsLeaving();

    /// <summary>Gets whether a node has announced a shutdown or restart and has not reconnected since.</summary>
    public static bool HasAnnouncedStop(this Node node) =>
        node.Status.GetReason() is StatusReason.NodeStopping or StatusReason.NodeRestarting;

    private static string? GetPeerLabel(Node node) => node.Description?.Engine?.Labels.GetValueOrDefault(PeerLabel);
}

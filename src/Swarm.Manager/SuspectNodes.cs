// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Tracks the nodes running work suspected of crashing its host, and decides whether the cluster can afford to lose another node. Create an
/// instance for each placement decision. Not thread-safe.
/// </summary>
public sealed class SuspectNodes
{
    private const int MinManagersToTolerateLoss = 3;
    private const int MaxBuildLength = 63;

    private readonly IStoreReader _state;
    private readonly IReadOnlyList<ManagerMember> _managers;
    private readonly List<string> _present;
    private readonly HashSet<string> _withProbation = new(StringComparer.Ordinal);
    private readonly HashSet<string> _closedToTrials = new(StringComparer.Ordinal);

    /// <summary>Creates an instance with no suspects.</summary>
    /// <param name="state">The controller's current state.</param>
    /// <param name="managers">The members of <see cref="FeatureContext.Managers"/>.</param>
    public SuspectNodes(IStoreReader state, IReadOnlyList<ManagerMember> managers)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(managers);
        _state = state;
        _managers = managers;
        _present = [.. managers.Where(IsPresent).Select(static member => member.NodeId)];
        IsQuorumLossPermanent = managers.Any(member => state.Get<Node>(member.NodeId)?.IsEphemeral() == true);
    }

    /// <summary>Gets whether any manager loses its state in a crash, so that a lost quorum might never recover.</summary>
    public bool IsQuorumLossPermanent { get; }

    /// <summary>Gets whether a replica is a suspect that is allowed to run, and so may crash its node.</summary>
    public static bool IsOnProbation(ClusterTask replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        return SuspectReplicas.FindOpenRecord(replica)?.Phase == SuspectPhase.Probation;
    }

    /// <summary>Gets whether a replica is on probation in isolation. If its node crashes, the replica is quarantined.</summary>
    public static bool IsOnTrial(ClusterTask replica) => IsOnProbation(replica) && ReplicaCrashes.Of(replica) is { NeedsIsolation: true };

    /// <summary>Gets whether a replica that was on trial has passed, or has stopped for a reason other than a host crash.</summary>
    public static bool HasLeftTrialSafely(ClusterTask replica)
    {
        ArgumentNullException.ThrowIfNull(replica);
        return ReplicaCrashes.Of(replica)?.Phase == SuspectPhase.Cleared
            || (
                replica.ObservedState().IsTerminal()
                    ? !replica.Status.HasExitedWithHost()
                    : replica.DesiredState > TaskState.Complete && !NodeReturn.WasLost(replica)
            );
    }

    /// <summary>Gets whether a change quarantines a replica, which explains the recent crashes of other suspects.</summary>
    /// <remarks>False for a replacement task that merely inherits a quarantine.</remarks>
    public static bool StartsQuarantine(in StoreChange change) =>
        change.Action == ChangeAction.Create
        && change.New is ClusterTask task
        && ReplicaCrashes.Of(task) is { Phase: SuspectPhase.Quarantined } crashes
        && crashes.LastCrashMs == task.Meta.CreatedAt.ToDateTimeOffset().ToUnixTimeMilliseconds();

    /// <summary>Gets an opaque ID for a node's application build, to store with a suspect, or an empty string if it is unknown.</summary>
    public static string GetBuild(Node? node) =>
        node?.Description?.Engine?.Labels.GetValueOrDefault(NodeProcesses.BuildLabel) is { Length: <= MaxBuildLength } build ? build : "";

    /// <summary>Gets whether a deployment has replaced a build on all nodes that are running or can return.</summary>
    /// <param name="build">The result of <see cref="GetBuild"/> for the node that crashed. An unknown build is never replaced.</param>
    /// <param name="nodes">All nodes in the cluster.</param>
    public static bool IsReplaced(string build, IEnumerable<Node> nodes)
    {
        ArgumentNullException.ThrowIfNull(build);
        ArgumentNullException.ThrowIfNull(nodes);
        return build.Length > 0
            && !nodes.Any(node => GetBuild(node) == build && !(node.IsEphemeral() && node.Status?.State == NodeStatus.Types.State.Down));
    }

    /// <summary>Records that a suspect is on probation.</summary>
    /// <param name="nodeId">The node that it may crash.</param>
    /// <param name="blocksTrials">True to keep replicas from starting a trial on that node.</param>
    public void AddProbation(string nodeId, bool blocksTrials)
    {
        ArgumentNullException.ThrowIfNull(nodeId);
        _withProbation.Add(nodeId);
        if (blocksTrials)
        {
            _closedToTrials.Add(nodeId);
        }
    }

    /// <summary>Stops counting a node toward quorum, because it is known to be lost even if its status does not say so yet.</summary>
    public void MarkLost(string nodeId)
    {
        ArgumentNullException.ThrowIfNull(nodeId);
        _present.RemoveAll(id => id == nodeId);
    }

    /// <summary>Gets whether quorum would survive a node's crash, or the cluster is so small that waiting would not help.</summary>
    /// <remarks>If <see cref="IsQuorumLossPermanent"/>, every node with a suspect on probation is assumed to crash too.</remarks>
    /// <param name="nodeId">The node that would run the suspect.</param>
    /// <param name="hasOtherNodes">Whether any other node could run it.</param>
    /// <param name="alsoAtRisk">The IDs of additional nodes to treat as having a suspect on probation.</param>
    public bool CanLose(string nodeId, bool hasOtherNodes, IEnumerable<string> alsoAtRisk)
    {
        ArgumentNullException.ThrowIfNull(nodeId);
        ArgumentNullException.ThrowIfNull(alsoAtRisk);
        return IsLossTolerable(
            nodeId,
            hasOtherNodes,
            IsQuorumLossPermanent ? _present.Except(_withProbation).Except(alsoAtRisk) : _present
        );
    }

    /// <summary>Gets whether <see cref="CanLose"/> may become true once current probations and manager promotions are over.</summary>
    /// <param name="nodeId">The node that would run the suspect.</param>
    /// <param name="hasOtherNodes">Whether any other node could run it.</param>
    public bool CanLoseLater(string nodeId, bool hasOtherNodes)
    {
        ArgumentNullException.ThrowIfNull(nodeId);
        return IsLossTolerable(nodeId, hasOtherNodes, _present) || (_managers.Count > 1 && _state.All<Node>().Any(IsReplacementManager));
    }

    internal bool AllowsTrial(string nodeId) => !_closedToTrials.Contains(nodeId);

    // A manager with no persistent volume comes back as a worker. Until it is promoted, it is the only host the cluster could afford to
    // lose.
    private bool IsReplacementManager(Node node) =>
        !_present.Contains(node.Id)
        && !node.AppearsLost()
        && (node.Spec?.DesiredRole == NodeRole.Manager || ManagerCandidates.IsCandidate(node));

    private bool IsPresent(ManagerMember member) =>
        member.Reachability == RaftMemberStatus.Types.Reachability.Reachable
        && !member.IsLearner
        && _state.Get<Node>(member.NodeId) is { } node
        && !node.AppearsLost()
        && !node.HasAnnouncedStop();

    private bool IsLossTolerable(string nodeId, bool hasOtherNodes, IEnumerable<string> reliable)
    {
        if (
            _state.Get<Node>(nodeId) is { Role: NodeRole.Worker, Spec.DesiredRole: NodeRole.Worker }
            || reliable.Count(id => id != nodeId) > _managers.Count(static member => !member.IsLearner) / 2
        )
        {
            return true;
        }

        // Waiting doesn't make a small cluster safer once all its managers are present. Ephemeral managers are the exception: a pair waits
        // for a third, and a lone manager defers to its workers.
        return _managers.Count < MinManagersToTolerateLoss
            && _present.Count == _managers.Count
            && (!IsQuorumLossPermanent || (_managers.Count == 1 && !hasOtherNodes));
    }
}

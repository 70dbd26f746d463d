// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Takes in-process tasks through probation and quarantine after a host crash. Not thread-safe.</summary>
/// <param name="managers">The managers whose quorum must survive.</param>
/// <param name="askFeatures">Calls every <see cref="ISuspectSource"/>, and returns the names of those that could not report.</param>
internal sealed class SuspectReplicas(ManagerStatusList managers, Func<IControllerContext, SuspectNodes, List<string>> askFeatures)
    : IController
{
    public const string ControllerName = "suspect-replicas";

    private const string TimerKey = "check";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    // Longer than any probation a feature could have started before failing.
    private static readonly TimeSpan MaxFeatureWait = TimeSpan.FromMinutes(5);

    private readonly SortedDictionary<string, Suspect> _suspects = new(StringComparer.Ordinal);
    private DateTimeOffset? _waitingSince;
    private bool _hasWarned;
    private bool _mustCheck;

    public string Name => ControllerName;

    /// <summary>Gets a task's crash record, or null unless the task is live and still a suspect.</summary>
    public static ReplicaCrashes? FindOpenRecord(ClusterTask task) =>
        task.DesiredState <= TaskState.Complete
        && ReplicaCrashes.Of(task) is { } crashes
        && crashes.Phase != SuspectPhase.Cleared
        && !task.ObservedState().IsTerminal()
            ? crashes
            : null;

    public void Initialize(IControllerInitContext context)
    {
        foreach (ClusterTask task in context.Head.All<ClusterTask>())
        {
            Set(task.Id, task);
        }
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.Subject is ClusterTask task)
        {
            Set(task.Id, change.New as ClusterTask);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        _mustCheck |= context.DueTimers.Count > 0;
        if (_suspects.Count == 0)
        {
            _waitingSince = null;
        }
        else if (_mustCheck)
        {
            context.SetTimer(TimerKey, context.Now + CheckInterval);
            var nodes = new SuspectNodes(context.Head, managers.Members);
            return !MustWaitFor(askFeatures(context, nodes), context) && !TryCheck(context, new ReplicaPlacement(nodes));
        }

        return false;
    }

    private bool MustWaitFor(List<string> controllers, IControllerContext context)
    {
        _waitingSince = controllers.Count == 0 ? null : _waitingSince ?? context.Now;
        bool isOverdue = _waitingSince + MaxFeatureWait <= context.Now;
        if (isOverdue && !_hasWarned)
        {
            context.Log(
                $"suspect replicas are no longer waiting for {string.Join(", ", controllers)}, which has been unable to report for "
                    + $"{GoDuration.Describe(MaxFeatureWait)}. Check the leader's health and log"
            );
        }

        _hasWarned = isOverdue;
        return controllers.Count > 0 && !isOverdue;
    }

    // Returns false if the turn has no room for more writes.
    private bool TryCheck(IControllerContext context, ReplicaPlacement placement)
    {
        foreach (Suspect suspect in _suspects.Values.Where(static suspect => suspect.Crashes.Phase == SuspectPhase.Probation))
        {
            placement.Add(suspect);
        }

        foreach (Suspect suspect in _suspects.Values.ToList())
        {
            try
            {
                if (Advance(suspect, placement, context) is { } next)
                {
                    if (!context.TryUpdate(tx => tx.Update(next.AddTo(tx.Get<ClusterTask>(suspect.Task.Id)!))))
                    {
                        return false;
                    }
                }
                else if (!suspect.IsLogged && suspect.Task.NodeId.Length > 0 && ReplicaCrashes.Describe(suspect.Task) is { } problem)
                {
                    suspect.IsLogged = true;
                    context.Log(problem);
                }
            }
            catch (Exception e) when (context.TrySkip(suspect.Task, e))
            {
                // One corrupt record must not hold up the other replicas.
            }
        }

        _mustCheck = false;
        return true;
    }

    // Returns null if the task stays in its phase.
    private static ReplicaCrashes? Advance(Suspect suspect, ReplicaPlacement placement, IControllerContext context)
    {
        ClusterTask task = suspect.Task;
        ReplicaCrashes crashes = suspect.Crashes;
        if (context.Head.Get<Node>(task.NodeId) is not { Status.State: NodeStatus.Types.State.Ready } node)
        {
            suspect.RunningSince = null;
            return null;
        }

        if (crashes.Phase == SuspectPhase.Probation)
        {
            // A task that hangs during startup must not block other suspects' trials.
            suspect.RunningSince ??= task.DesiredState > TaskState.Ready ? context.Now : null;
            bool hasPassed = suspect.RunningSince + CrashPolicy.GetProbation(crashes.Doublings) <= context.Now;
            return hasPassed ? crashes with { Phase = SuspectPhase.Cleared, Count = 0 } : null;
        }

        bool isQuarantined =
            crashes.Phase == SuspectPhase.Quarantined
            && context.Time.GetStart(DateTimeOffset.FromUnixTimeMilliseconds(crashes.LastCrashMs)) + crashes.Quarantine > context.Now
            && !SuspectNodes.IsReplaced(crashes.Build, context.Head.All<Node>());
        bool waitsForService =
            context.Head.Get<Service>(task.ServiceId) is { } service && StartOrderGate.IsHeld(task, service, context.Head);
        if (isQuarantined || waitsForService || !placement.CanStart(suspect, context.Head))
        {
            return null;
        }

        placement.Add(suspect);
        return crashes with { Phase = SuspectPhase.Probation, Build = SuspectNodes.GetBuild(node) };
    }

    private void Set(string id, ClusterTask? task)
    {
        _suspects.Remove(id, out Suspect? old);
        if (task is not null && FindOpenRecord(task) is { } crashes)
        {
            bool hasSameState = old?.Task.ObservedState() == task.ObservedState();
            _suspects[id] = new Suspect(task, crashes)
            {
                RunningSince = hasSameState ? old?.RunningSince : null,
                IsLogged = old?.IsLogged == true,
            };
            _mustCheck = true;
        }
    }

    // Allows one trial per node, which replicas of the same service share.
    private sealed class ReplicaPlacement(SuspectNodes nodes)
    {
        private readonly Dictionary<string, string> _serviceOnTrial = new(StringComparer.Ordinal);

        public bool CanStart(Suspect suspect, IStoreReader head)
        {
            ClusterTask task = suspect.Task;
            bool hasOtherTrial = _serviceOnTrial.TryGetValue(task.NodeId, out string? serviceId) && serviceId != task.ServiceId;
            return (!suspect.Crashes.NeedsIsolation || (!hasOtherTrial && nodes.AllowsTrial(task.NodeId)))
                && (!nodes.IsQuorumLossPermanent || nodes.CanLose(task.NodeId, hasOtherNodes: head.Count<Node>() > 1, alsoAtRisk: []));
        }

        public void Add(Suspect suspect)
        {
            nodes.AddProbation(suspect.Task.NodeId, blocksTrials: false);
            if (suspect.Crashes.NeedsIsolation)
            {
                _serviceOnTrial[suspect.Task.NodeId] = suspect.Task.ServiceId;
            }
        }
    }

    private sealed record Suspect(ClusterTask Task, ReplicaCrashes Crashes)
    {
        // Only in memory: a new leader cannot know that the host has stayed up, so it restarts the probation.
        public DateTimeOffset? RunningSince { get; set; }

        public bool IsLogged { get; set; }
    }
}

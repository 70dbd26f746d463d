// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>
/// Takes in-process tasks through probation and quarantine. It is part of <see cref="ClaimController"/>, because replicas share their
/// process with claims, and one <see cref="SuspectPlacement"/> must keep all suspects apart. Not thread-safe.
/// </summary>
internal sealed class SuspectReplicas(IReadOnlyCollection<HostIndex> hosts, ManagerStatusList managers)
{
    private const string TimerKey = "replicas";

    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly SortedDictionary<string, Suspect> _suspects = new(StringComparer.Ordinal);
    private bool _mustCheck;

    /// <summary>Gets or sets whether a replica has just been quarantined, so that suspect jobs can be acquitted.</summary>
    public bool HasNewCulprit { get; set; }

    /// <summary>Gets whether <see cref="TryCheck"/> has anything to do.</summary>
    public bool IsCheckDue => _mustCheck && _suspects.Count > 0;

    public IEnumerable<ClusterTask> OnProbation =>
        _suspects.Values.Where(static suspect => suspect.Crashes.Phase == SuspectPhase.Probation).Select(static suspect => suspect.Task);

    public void Initialize(IStoreReader head)
    {
        foreach (ClusterTask task in head.All<ClusterTask>())
        {
            Set(task.Id, task);
        }
    }

    public void OnChanged(in StoreChange change)
    {
        if (change.Subject is ClusterTask task)
        {
            // A replacement that merely inherits a quarantine explains no further crashes.
            HasNewCulprit |=
                change.Action == ChangeAction.Create
                && ReplicaCrashes.Of(task) is { Phase: SuspectPhase.Quarantined } crashes
                && crashes.LastCrashMs == task.Meta.CreatedAt.ToDateTimeOffset().ToUnixTimeMilliseconds();
            Set(task.Id, change.New as ClusterTask);
        }
    }

    public void OnTimer(string key) => _mustCheck |= key == TimerKey;

    /// <returns>False if the turn has no room for more writes.</returns>
    public bool TryCheck(IControllerContext context)
    {
        if (!IsCheckDue)
        {
            return true;
        }

        var placement = new SuspectPlacement(hosts, OnProbation, context.Head, managers.Members)
        {
            HasOtherNodes = context.Head.Count<Node>() > 1,
        };
        foreach (Suspect suspect in _suspects.Values.ToList())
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

        _mustCheck = false;
        context.SetTimer(TimerKey, context.Now + CheckInterval);
        return true;
    }

    // Whether the trial is over for another reason than a crash.
    private static bool HasEndedTrial(ClusterTask task) =>
        ReplicaCrashes.Of(task) is { Phase: SuspectPhase.Cleared }
        || (
            task.ObservedState().IsTerminal()
                ? !task.Status.HasEndedWithHost()
                : task.DesiredState > TaskState.Complete && !NodeReturn.WasLost(task)
        );

    // Returns null if the task stays in its phase.
    private static ReplicaCrashes? Advance(Suspect suspect, SuspectPlacement placement, IControllerContext context)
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
            // A task that is stuck before its start must not block the trials of other suspects.
            suspect.RunningSince ??= task.DesiredState > TaskState.Ready ? context.Now : null;
            bool hasPassed = suspect.RunningSince + CrashPolicy.GetProbation(crashes.Doublings) <= context.Now;
            return hasPassed ? crashes with { Phase = SuspectPhase.Cleared, Count = 0 } : null;
        }

        bool isQuarantined =
            crashes.Phase == SuspectPhase.Quarantined
            && context.Time.GetStart(DateTimeOffset.FromUnixTimeMilliseconds(crashes.LastCrashMs)) + crashes.Quarantine > context.Now
            && !CrashPolicy.IsReplaced(crashes.Build, context.Head.All<Node>());
        bool waitsForService =
            context.Head.Get<Service>(task.ServiceId) is { } service && StartOrderGate.IsHeld(task, service, context.Head);
        if (isQuarantined || waitsForService || !placement.CanStart(task, crashes))
        {
            return null;
        }

        placement.Add(task);
        return crashes with { Phase = SuspectPhase.Probation, Build = CrashPolicy.GetBuild(node) };
    }

    private void Set(string id, ClusterTask? task)
    {
        _suspects.Remove(id, out Suspect? old);
        if (old is not null && (task is null || HasEndedTrial(task)))
        {
            foreach (HostIndex host in hosts)
            {
                host.ReplicasOnTrial.Remove(id);
            }
        }

        if (
            task is { DesiredState: <= TaskState.Complete }
            && ReplicaCrashes.Of(task) is { Phase: not SuspectPhase.Cleared } crashes
            && !task.ObservedState().IsTerminal()
        )
        {
            bool hasSameState = old?.Task.ObservedState() == task.ObservedState();
            _suspects[id] = new Suspect(task, crashes)
            {
                RunningSince = hasSameState ? old?.RunningSince : null,
                IsLogged = old?.IsLogged == true,
            };
            _mustCheck = true;
            if (crashes is { Phase: SuspectPhase.Probation, NeedsIsolation: true } && old?.Crashes.Phase != SuspectPhase.Probation)
            {
                hosts.FirstOrDefault(host => host.Lease.NodeId == task.NodeId && !host.Lease.IsReplaced)?.ReplicasOnTrial.Add(id);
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

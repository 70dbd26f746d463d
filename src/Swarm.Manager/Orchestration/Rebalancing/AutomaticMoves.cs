// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Manager.Internal;
using Swarm.Scheduler;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Automatically requests task moves to keep in-process services evenly spread. Not thread-safe.</summary>
/// <remarks>
/// These services are recognized by their application version constraint, so their specs need no extra setting and don't change on upgrade.
/// Move delays are held only in memory and reset when the leader changes.
/// </remarks>
/// <param name="placement">The scheduler options, including placement plugins.</param>
internal sealed class AutomaticMoves(PlacementOptions placement)
{
    private const string TimerKey = "automatic";
    private const int MaxMoves = 100;
    private const int MaxParallel = 3;

    // Planning waits for a quiet period. This caps the wait in a cluster that never settles.
    private static readonly TimeSpan MaxWait = TimeSpan.FromMinutes(1);

    private readonly HashSet<string> _services = new(StringComparer.Ordinal);
    private readonly MoveDelays _delays = new();

    // Nodes whose move delay has yet to be started: those that just began accepting tasks, and the targets of the current request.
    private readonly HashSet<string> _arrived = new(StringComparer.Ordinal);
    private readonly HashSet<string> _targets = new(StringComparer.Ordinal);
    private bool _hasChanged;
    private DateTimeOffset? _firstChange;
    private DateTimeOffset? _due;

    public void Initialize(IControllerInitContext context) => context.ForEach<Service>(service => Track(service.Id, service));

    public void OnChanged(in StoreChange change)
    {
        switch (change.Subject)
        {
            case ClusterTask task:
                _hasChanged |= _services.Contains(task.ServiceId);
                break;
            case Service service:
                Track(service.Id, change.New as Service);
                break;
            case Node node when change.Action == ChangeAction.Remove:
                _delays.Remove(node.Id);
                break;
            case Node node when _services.Count > 0 && NodeAvailabilityRules.CanAffectTasks(change.Old as Node, node):
                _hasChanged = true;
                if (NodeAvailabilityRules.AcceptsTasks(node) && !(change.Old is Node old && NodeAvailabilityRules.AcceptsTasks(old)))
                {
                    _arrived.Add(node.Id);
                }

                break;
        }
    }

    /// <summary>Records the progress of a request.</summary>
    public void OnProgress(RebalanceStatus status)
    {
        _targets.UnionWith(status.InProgress.Select(static m => m.Move.ToNodeId));
        _hasChanged = true;
    }

    /// <summary>Computes a plan if one is due and requests its moves. Must not be called while a request is active.</summary>
    /// <returns>False if the request doesn't fit in the current turn.</returns>
    public bool TryRequest(IControllerContext context)
    {
        DateTimeOffset now = context.Now;
        StartDelays(_targets, context, hasMoved: true);
        StartDelays(_arrived, context, hasMoved: false);
        if (_services.Count == 0)
        {
            _hasChanged = false;
            _firstChange = null;
            _due = null;
            return true;
        }

        if (_hasChanged)
        {
            DateTimeOffset limit = (_firstChange ??= now).After(MaxWait),
                quiet = now.After(MoveDelays.InitialDelay);
            _hasChanged = false;
            _due = quiet < limit ? quiet : limit;
        }

        if (_due <= now)
        {
            _firstChange = null;
            _due = _delays.GetNextExpiry(now);
            if (Plan(context) is { Count: > 0 } moves && !context.TryUpdate(tx => RebalanceRequests.Start(tx, moves, MaxParallel)))
            {
                _due = now;
                return false;
            }
        }

        if (_due is { } due)
        {
            context.SetTimer(TimerKey, due);
        }

        return true;
    }

    // Moving a task that has restarts disabled would lose its work.
    private static bool Spreads(Service? service) =>
        service?.Spec?.Replicated is not null
        && service.Spec.Task?.Placement is { } rules
        && service.Spec.Task.Restart?.Condition != RestartPolicy.Types.RestartCondition.None
        && rules.Constraints.Any(static c => c.StartsWith(ApplicationLabels.ConstraintPrefix, StringComparison.Ordinal));

    private void Track(string id, Service? service)
    {
        if (Spreads(service))
        {
            _services.Add(id);
            _hasChanged = true;
        }
        else
        {
            _services.Remove(id);
        }
    }

    private void StartDelays(HashSet<string> nodeIds, IControllerContext context, bool hasMoved)
    {
        foreach (string id in nodeIds)
        {
            if (context.Head.Get<Node>(id) is not null)
            {
                _delays.Start(id, context.Now, hasMoved);
            }
        }

        nodeIds.Clear();
    }

    private IReadOnlyCollection<TaskMove> Plan(IControllerContext context)
    {
        try
        {
            return RebalancePlans.Create(context.Head, _services, MaxMoves, context.Now, placement, TakesPart).Moves;
        }
        catch (Exception e) when (context.TrySkip(context.Head.Get<Service>(_services.Min(StringComparer.Ordinal)!)!, e))
        {
            // A placement plugin that throws must not cost this manager its leadership.
            return [];
        }

        bool TakesPart(Node node) => node.AllowsAutomaticMoves() && !_delays.IsWaiting(node.Id, context.Now);
    }
}

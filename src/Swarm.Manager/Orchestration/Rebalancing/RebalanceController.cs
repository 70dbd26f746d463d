// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;
using State = Swarm.Api.Ext.RebalanceStatus.Types.State;

namespace Swarm.Manager;

/// <summary>Carries out requested task moves, a few at a time. Not thread-safe.</summary>
/// <remarks>
/// Requests come from users or <see cref="AutomaticMoves"/>. This controller only creates the new task, labeled with the ID of the one it
/// replaces. The orchestrator stops the old task once the new one is running (see <see cref="SlotMove"/>). If a new task fails, no
/// further moves are started.
/// </remarks>
/// <param name="options">The orchestration options, which supply the start timeout for new tasks.</param>
internal sealed class RebalanceController(OrchestrationOptions options) : IController
{
    /// <summary>
    /// How long a request can stall before it is abandoned. This keeps a stale request from resuming unexpectedly, such as after a SwarmKit
    /// manager has been leader for days.
    /// </summary>
    public static readonly TimeSpan MaxIdleTime = TimeSpan.FromHours(1);

    private const string TimerKey = "next";

    private readonly AutomaticMoves _automatic = new(options.Placement);
    private RebalanceStatus? _active;
    private DateTimeOffset _lastProgress;
    private bool _hasTimer;

    public string Name => "rebalancing";

    public void Initialize(IControllerInitContext context)
    {
        _automatic.Initialize(context);
        Load(context.Head.GetByName<Resource>(RebalanceRequests.StatusName));
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        _automatic.OnChanged(change);
        if (change.Subject is Resource { Kind: RebalanceRequests.Kind, Annotations.Name: RebalanceRequests.StatusName })
        {
            Load(change.New as Resource);
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        while (_active is { } status)
        {
            if (Decide(status, context.Head, context.Time, out DateTimeOffset? due) is not { } write)
            {
                DateTimeOffset limit = context.Time.GetStart(_lastProgress).After(MaxIdleTime);
                context.SetTimer(TimerKey, due < limit ? due.Value : limit);
                _hasTimer = true;
                return false;
            }

            if (!context.TryUpdate(write))
            {
                return true;
            }
        }

        if (_hasTimer)
        {
            context.CancelTimer(TimerKey);
            _hasTimer = false;
        }

        return !_automatic.TryRequest(context) || _active is not null;
    }

    private Action<IStoreTransaction>? Decide(RebalanceStatus status, IStoreReader head, ControllerTime time, out DateTimeOffset? due)
    {
        due = null;
        if (time.GetStart(_lastProgress).After(MaxIdleTime) <= time.Now)
        {
            return GiveUp;
        }

        foreach (TaskMoveInProgress move in status.InProgress)
        {
            MoveState state = MoveState.Of(move, head, time, options.UpdateStartTimeout);
            if (state.Result != MoveResult.InProgress)
            {
                return tx => FinishMove(tx, move, state);
            }

            due = due < state.Due ? due : state.Due ?? due;
        }

        int next = (int)(status.Moved + status.Skipped) + status.InProgress.Count;
        if (status.State != State.Running || status.InProgress.Count >= Math.Max(status.MaxParallel, 1))
        {
            return null;
        }

        IReadOnlyList<TaskMove> moves = RebalanceRequests.ReadMoves(head);
        if (next >= moves.Count)
        {
            return status.InProgress.Count == 0 ? Complete : null;
        }

        // Move only one task per service at a time, so that the others keep their connections and caches.
        TaskMove first = moves[next];
        return status.InProgress.Any(m => m.Move.ServiceId == first.ServiceId) ? null : tx => Start(tx, first);
    }

    private static void Start(IStoreTransaction tx, TaskMove move)
    {
        RebalanceStatus status = RebalanceRequests.Read(tx);
        if (!IsPossible(tx, move))
        {
            status.Skipped++;
        }
        else
        {
            Service service = tx.Get<Service>(move.ServiceId)!;
            Cluster? cluster = tx.GetByName<Cluster>(SwarmDefaults.ClusterName);
            ClusterTask task = TaskFactory.Create(tx.Ids.NewId(), service, cluster, move.Slot, move.ToNodeId, TaskState.Running, tx.Now);
            task.Annotations = new Annotations { Labels = { [RebalanceLabels.Replaces] = move.TaskId } };
            tx.Create(NetworkAllocator.Prepare(task, service, tx));
            status.InProgress.Add(new TaskMoveInProgress { Move = move, NewTaskId = task.Id });
        }

        RebalanceRequests.WriteStatus(tx, status);
    }

    // The cluster may have changed since the plan was created.
    private static bool IsPossible(IStoreReader head, TaskMove move)
    {
        Service? service = head.Get<Service>(move.ServiceId);
        if (service?.Spec?.Replicated is null)
        {
            return false;
        }

        if (RebalancePlans.FindSkipReason(service) is not null || head.Get<ClusterTask>(move.TaskId) is not { } task)
        {
            return false;
        }

        bool isInPlannedSlot = task.ServiceId == move.ServiceId && task.Slot == move.Slot;
        bool isOnSource = task.NodeId == move.FromNodeId && task.NodeId != move.ToNodeId;
        if (!isInPlannedSlot || !isOnSource)
        {
            return false;
        }

        if (!RebalancePlans.CanMove(task, service, head) || NodeDrain.MustLeave(task, head))
        {
            return false;
        }

        bool targetAcceptsTasks = head.Get<Node>(move.ToNodeId) is { } node && NodeAvailabilityRules.AcceptsTasks(node);
        return targetAcceptsTasks && new SlotTasks(head.TasksBySlot(move.ServiceId, move.Slot)).Runnable.Length == 1;
    }

    private static void FinishMove(IStoreTransaction tx, TaskMoveInProgress move, MoveState state)
    {
        RebalanceStatus status = RebalanceRequests.Read(tx);
        status.InProgress.Remove(move);
        if (state.MustCancel)
        {
            tx.SetDesiredState(move.NewTaskId, TaskState.Remove);
        }

        if (state.Result == MoveResult.Moved)
        {
            status.Moved++;
        }
        else if (state.Result == MoveResult.Skipped)
        {
            status.Skipped++;
        }
        else if (status.State == State.Running)
        {
            status.State = State.Stopped;
            status.Message = state.Reason;
        }

        RebalanceRequests.WriteStatus(tx, status);
    }

    private static void Complete(IStoreTransaction tx)
    {
        RebalanceStatus status = RebalanceRequests.Read(tx);
        status.State = State.Completed;
        RebalanceRequests.WriteStatus(tx, status);
    }

    private static void GiveUp(IStoreTransaction tx)
    {
        RebalanceStatus status = RebalanceRequests.Read(tx);
        status.State = State.Stopped;
        status.Message = $"there was no progress for {MaxIdleTime.TotalHours:0} hour";
        status.InProgress.Clear();
        RebalanceRequests.WriteStatus(tx, status);
    }

    private void Load(Resource? resource)
    {
        RebalanceStatus status = RebalanceRequests.Unpack<RebalanceStatus>(resource);
        _automatic.OnProgress(status);
        _active = RebalanceRequests.IsActive(status) ? status : null;
        _lastProgress = resource?.Meta?.UpdatedAt.ToTime() ?? DateTimeOffset.UnixEpoch;
    }
}

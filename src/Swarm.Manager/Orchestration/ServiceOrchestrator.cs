// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Base class for service and batch job orchestrators. Not thread-safe.</summary>
/// <remarks>
/// Reconciles changed slots, restarts terminated tasks and replaces outdated ones. Derived classes decide which slots a service needs.
/// </remarks>
internal abstract class ServiceOrchestrator : IController
{
    private const string TimerKey = "next";

    // A spec change rechecks all of a service's slots, possibly without writing anything, so the write limit alone doesn't bound a turn.
    private const int MaxChecksPerTurn = 10_000;

    // The delay before retrying a rejected write, such as one too large for a log entry. Any change also triggers a retry.
    private static readonly TimeSpan RejectedDelay = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, ServiceEntry> _services = new(StringComparer.Ordinal);
    private readonly WorkQueue<string> _work = new();
    private readonly TimerQueue<SlotAddress> _due = new();

    // Services that are waiting for a dependency to become ready.
    private readonly SortedSet<string> _held = new(StringComparer.Ordinal);
    private readonly ReplacementFit _fit;
    private readonly UpdateSupervisor _updates;
    private DateTimeOffset? _timer;
    private int _checks;

    private protected ServiceOrchestrator(OrchestrationOptions? options)
    {
        Options = options ?? new OrchestrationOptions();
        Options.Validate();
        _fit = new ReplacementFit(Options.Placement);
        _updates = new UpdateSupervisor(Options, _fit, ReadSlot);
    }

    public abstract string Name { get; }

    private protected OrchestrationOptions Options { get; }

    public void Initialize(IControllerInitContext context) => context.ForEach<Service>(EnqueueChange);

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        _fit.OnChanged(change);
        EnqueueHeld(change);
        switch (change.Subject)
        {
            case Service service when change.Action == ChangeAction.Remove:
                _services.Remove(service.Id);
                _held.Remove(service.Id);
                break;
            case Service service:
                EnqueueChange(service);
                break;
            case ClusterTask task:
                Enqueue(task.ServiceId, KeyOf(task));
                break;
            case Node node when _services.Count > 0 && NodeAvailabilityRules.CanAffectTasks(change.Old as Node, change.New as Node):
                EnqueueNode(node.Id, head);
                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        _fit.Trim(context.Now);
        while (_due.TryTakeDue(context.Now, out SlotAddress address))
        {
            Enqueue(address.ServiceId, address.Key);
        }

        bool more = false;
        _checks = 0;
        while (!more && _work.TryPeek(out string? id))
        {
            if (!_services.TryGetValue(id, out ServiceEntry? entry) || ReconcileOrDelay(context, entry))
            {
                _work.TryTake(out _);
            }
            else
            {
                _work.Rotate();
                more = true;
            }
        }

        SetTimer(context);
        return more;
    }

    /// <summary>Gets the desired state for tasks that should be running.</summary>
    private protected virtual TaskState Goal => TaskState.Running;

    private protected abstract bool Handles(Service service);

    /// <summary>Gets the slot key for one of this orchestrator's tasks.</summary>
    private protected virtual SlotKey KeyOf(ClusterTask task) => SlotKey.Of(task);

    /// <summary>Gets the slots to check even if they have no tasks.</summary>
    private protected virtual IEnumerable<SlotKey> PossibleSlots(IStoreReader head) => [];

    private protected abstract IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key);

    /// <summary>Plans the next change to a slot.</summary>
    private protected abstract SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time);

    /// <summary>Determines whether an update may replace a slot's task now.</summary>
    private protected virtual bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) => true;

    /// <summary>Gets the writes that add missing slots or remove surplus ones. Each runs in a separate transaction.</summary>
    private protected virtual IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, IStoreReader head) => [];

    /// <summary>Queues the slots that a node change may affect.</summary>
    private protected abstract void EnqueueNode(string nodeId, IStoreReader head);

    private protected void Enqueue(string serviceId, SlotKey key)
    {
        if (!_services.TryGetValue(serviceId, out ServiceEntry? entry))
        {
            return;
        }

        if (key != default)
        {
            entry.SlotsToCheck.Add(key);
        }

        _work.Add(serviceId);
    }

    private protected void EnqueueAll(SlotKey key)
    {
        foreach ((string id, ServiceEntry entry) in _services)
        {
            entry.SlotsToCheck.Add(key);
            _work.Add(id);
        }
    }

    // A task or service change may satisfy a dependency that other services are waiting on.
    private void EnqueueHeld(in StoreChange change)
    {
        if (_held.Count == 0 || !StartOrderGate.CanMakeReady(change))
        {
            return;
        }

        foreach (string id in _held)
        {
            _services[id].MustCheckHeldSlots = true;
            _work.Add(id);
        }
    }

    private void EnqueueChange(Service service)
    {
        if (!Handles(service))
        {
            return;
        }

        _services.TryAdd(service.Id, new ServiceEntry(service));
        _work.Add(service.Id);
    }

    // If a service's writes are rejected, log the error and move on to the other services.
    private bool ReconcileOrDelay(IControllerContext context, ServiceEntry entry)
    {
        try
        {
            return ReconcileService(context, entry);
        }
        catch (SwarmException e)
        {
            context.ReportError(e);
            _due.Set(new SlotAddress(entry.Service.Id, default), context.Now.After(RejectedDelay));
            return true;
        }
        catch (Exception e) when (context.TrySkip(entry.Service, e))
        {
            return true;
        }
    }

    // Reconciles one service until there is nothing left to do. Returns false if the turn's budget runs out.
    private bool ReconcileService(IControllerContext context, ServiceEntry entry)
    {
        while (Refresh(context.Head, entry))
        {
            while (entry.SlotsToCheck.Count > 0)
            {
                if (++_checks > MaxChecksPerTurn || !ReconcileSlot(context, entry, entry.SlotsToCheck.Min))
                {
                    return false;
                }
            }

            bool wrote = false;
            foreach (Action<IStoreTransaction> write in Balance(entry, context.Head))
            {
                if (!context.TryUpdate(write))
                {
                    return false;
                }

                wrote = true;
            }

            if (wrote)
            {
                continue;
            }

            if (HoldsUpdate(entry, context.Head))
            {
                return true;
            }

            (Action<IStoreTransaction>? next, DateTimeOffset? due) = _updates.Next(entry, context.Head, context.Now);
            _due.Set(new SlotAddress(entry.Service.Id, default), due);
            if (next is null)
            {
                return true;
            }

            if (!context.TryUpdate(next))
            {
                return false;
            }
        }

        return true;
    }

    // Like a held task, a held update is rechecked when its dependency changes.
    private bool HoldsUpdate(ServiceEntry entry, IStoreReader head)
    {
        // Order matters: this runs at every update step, and the second condition may scan all slots.
        bool isHeld =
            StartOrderGate.HoldsUpdate(entry.Service, head)
            && entry.Update.Dirty.Any(key => entry.SlotsInUse.TryGetValue(key, out SlotInfo info) && info.IsRunning);
        if (isHeld)
        {
            _held.Add(entry.Service.Id);
        }
        else if (_held.Count > 0 && entry.HeldSlots.Count == 0)
        {
            _held.Remove(entry.Service.Id);
        }

        return isHeld;
    }

    private bool Refresh(IStoreReader head, ServiceEntry entry)
    {
        if (head.Get<Service>(entry.Service.Id) is not { } service)
        {
            return false;
        }

        if (entry.Refresh(service))
        {
            entry.SlotsToCheck.UnionWith(head.TasksByService(service.Id).Select(KeyOf));
            entry.SlotsToCheck.UnionWith(PossibleSlots(head));
            entry.SlotsToCheck.Remove(default);
        }

        if (entry.MustCheckHeldSlots)
        {
            entry.MustCheckHeldSlots = false;
            if (StartOrderGate.FindBlocking(service, head) is null)
            {
                entry.SlotsToCheck.UnionWith(entry.HeldSlots);
            }
        }

        return true;
    }

    private bool ReconcileSlot(IControllerContext context, ServiceEntry entry, SlotKey key)
    {
        try
        {
            return TryReconcileSlot(context, entry, key);
        }
        catch (Exception e) when (e is not SwarmException && context.TrySkip(entry.Service, e))
        {
            // Treat the slot as in use. Otherwise new tasks would be created in a slot that cannot be checked.
            entry.Set(key, new SlotInfo(SlotState.Active, "", false), hasTasks: true);
            entry.SlotsToCheck.Remove(key);
            return true;
        }
    }

    private bool TryReconcileSlot(IControllerContext context, ServiceEntry entry, SlotKey key)
    {
        SlotTasks slot = ReadSlot(context.Head, entry.Service.Id, key);
        SlotDecision step = Plan(entry, key, slot, context.Head, context.Time);
        if (step.Write is not null)
        {
            try
            {
                if (!context.TryUpdate(step.Write))
                {
                    return false;
                }

                if (step.Event.Length > 0)
                {
                    context.CountEvent(step.Event);
                }

                return true; // The slot stays marked, so it is checked again.
            }
            catch (SwarmException e)
            {
                context.ReportError(e);
                entry.SlotsToCheck.Remove(key);
                entry.Set(key, step.Info, slot.All.Length > 0);
                _due.Set(new SlotAddress(entry.Service.Id, key), context.Now.After(RejectedDelay));
                return true;
            }
        }

        ClusterTask? main = MayUpdate(entry, key, context.Head) ? step.Main : null;
        DateTimeOffset? due = _updates.CheckSlot(entry, key, slot, main, context.Head, context.Time);
        entry.Set(key, step.Info, slot.All.Length > 0);
        _due.Set(new SlotAddress(entry.Service.Id, key), due is null || step.Due < due ? step.Due ?? due : due);
        entry.SlotsToCheck.Remove(key);
        SetHeld(entry, key, step.IsHeld);
        return true;
    }

    private void SetHeld(ServiceEntry entry, SlotKey key, bool isHeld)
    {
        if (isHeld)
        {
            entry.HeldSlots.Add(key);
            _held.Add(entry.Service.Id);
        }
        else if (entry.HeldSlots.Remove(key) && entry.HeldSlots.Count == 0)
        {
            _held.Remove(entry.Service.Id);
        }
    }

    private SlotTasks ReadSlot(IStoreReader head, string serviceId, SlotKey key) => new(TasksOf(head, serviceId, key), Goal);

    private void SetTimer(IControllerContext context)
    {
        if (_due.Next is not { } next)
        {
            if (_timer is not null)
            {
                context.CancelTimer(TimerKey);
            }

            _timer = null;
        }
        else if (_timer != next || context.DueTimers.Count > 0)
        {
            context.SetTimer(TimerKey, next);
            _timer = next;
        }
    }
}

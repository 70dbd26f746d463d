// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>The base class of the orchestrators for services and batch jobs. Not thread-safe.</summary>
/// <remarks>
/// It checks the slots that changed, restarts tasks that ended, and replaces outdated tasks. The derived class decides which slots a
/// service needs.
/// </remarks>
internal abstract class ServiceOrchestrator : IController
{
    private const string TimerKey = "next";

    // The maximum number of slots to check in one turn. After a spec change, all slots of a service are checked. This can happen without
    // writes, so the limit of writes does not stop it.
    private const int MaxChecksPerTurn = 10_000;

    // The delay before a rejected write is tried again. Example: a write that does not fit into a log entry. Any change also causes a new
    // try.
    private static readonly TimeSpan RejectedDelay = TimeSpan.FromMinutes(1);

    private readonly SortedDictionary<string, ServiceEntry> _services = new(StringComparer.Ordinal);
    private readonly WorkQueue<string> _work = new();
    private readonly TimerQueue<SlotAddress> _due = new();

    // The services with tasks that wait until another service is ready.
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

    /// <summary>Gets the desired state of tasks that must run.</summary>
    private protected virtual TaskState Goal => TaskState.Running;

    private protected abstract bool Handles(Service service);

    /// <summary>Gets the slot of a task of a service that this orchestrator handles.</summary>
    private protected virtual SlotKey KeyOf(ClusterTask task) => SlotKey.Of(task);

    /// <summary>Gets the slots to check even if they have no tasks.</summary>
    private protected virtual IEnumerable<SlotKey> PossibleSlots(IStoreReader head) => [];

    private protected abstract IEnumerable<ClusterTask> TasksOf(IStoreReader head, string serviceId, SlotKey key);

    /// <summary>Decides the next change of a slot.</summary>
    private protected abstract SlotDecision Plan(ServiceEntry entry, SlotKey key, SlotTasks slot, IStoreReader head, ControllerTime time);

    /// <summary>Whether an update may replace the task of a slot now.</summary>
    private protected virtual bool MayUpdate(ServiceEntry entry, SlotKey key, IStoreReader head) => true;

    /// <summary>Gets the writes that add missing slots or remove slots. Each write is one transaction.</summary>
    private protected virtual IEnumerable<Action<IStoreTransaction>> Balance(ServiceEntry entry, IStoreReader head) => [];

    /// <summary>Marks the slots that a change of a node can affect.</summary>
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

    // A change of a task or service can make a service ready. Other services can wait for it.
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

    // If the writes of a service are rejected, log the error and continue with the other services.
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

    // Processes one service until there is nothing left to decide. Returns false if the turn has no budget left.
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

    // A change of the other service causes the next check, as for waiting tasks.
    private bool HoldsUpdate(ServiceEntry entry, IStoreReader head)
    {
        // This runs for each step of an update, and the second condition can read all slots.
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

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Records, for the scheduler, the node where each slot last started with a local volume. Not thread-safe.</summary>
/// <remarks>
/// Runs before the orchestrators, so that even a task that fails immediately has its location recorded before it is replaced.
/// </remarks>
internal sealed class DataLocationController : IController
{
    /// <summary>The maximum number of unused locations to retain. The oldest are removed first.</summary>
    public const int MaxUnused = 1_000;

    private readonly WorkQueue<string> _users = new();
    private readonly WorkQueue<string> _tasks = new();
    private readonly WorkQueue<string> _pins = new();
    private readonly WorkQueue<string> _writers = new();
    private readonly WorkQueue<string> _readers = new();
    private readonly HashSet<string> _movedSources = new(StringComparer.Ordinal);
    private readonly WorkQueue<string> _records = new();
    private readonly WorkQueue<string> _excess = new();
    private readonly HashSet<string> _changedNodes = new(StringComparer.Ordinal);
    private bool _mustCheckAll = true;

    public string Name => "data-locations";

    public void Initialize(IControllerInitContext context)
    {
        context.ForEach<ClusterTask>(Enqueue);
        context.ForEach<Service>(service =>
        {
            EnqueueWriter(service, old: null);
            _movedSources.UnionWith(LocalVolumes.GetReadSources(service.Spec?.Task));
        });
    }

    public void OnChanged(in StoreChange change, IStoreReader head)
    {
        if (change.New is Service changed)
        {
            EnqueueWriter(changed, change.Old as Service);
            if (change.Old is Service before && changed.Spec.Task?.Container?.Mounts.Count > 0 && !PinsAlike(before.Spec, changed.Spec))
            {
                foreach (ClusterTask task in head.TasksByService(changed.Id))
                {
                    Enqueue(task);
                }
            }
        }

        switch (change.Old, change.New)
        {
            case (ClusterTask, ClusterTask task):
                Enqueue(task);
                break;
            case (_, Resource { Kind: DataLocationRecords.Kind } record) when DataLocationRecords.Read(record) is { } location:
                _movedSources.Add(location.Source);
                break;
            case (Node old, Node node) when !EngineVolumes.AreEqual(old, node):
                _changedNodes.Add(node.Id);
                break;
            case (Service old, _) when LocalVolumes.GetSources(old.Spec?.Task) is { Count: > 0 } sources:
                _mustCheckAll |= sources.Except(LocalVolumes.GetSources((change.New as Service)?.Spec?.Task)).Any();
                break;
        }
    }

    public bool Reconcile(IControllerContext context)
    {
        // A task is released only after its location is in the log.
        if (
            !_users.TryProcessAll(context, StandaloneVolumes.TryMarkUsed)
            || !_tasks.TryProcessAll(context, TryRecord)
            || !_pins.TryProcessAll(context, TryUpdatePin)
            || !_writers.TryProcessAll(context, SharedVolumes.TryInherit)
        )
        {
            return true;
        }

        if (_movedSources.Count > 0)
        {
            EnqueueReaders(context.Head);
        }

        if (!_readers.TryProcessAll(context, SharedVolumes.TryFollow))
        {
            return true;
        }

        if (_mustCheckAll || _changedNodes.Count > 0)
        {
            EnqueueRecords(context.Head);
        }

        return !_records.TryProcessAll(context, TryRefresh) || !_excess.TryProcessAll(context, TryRemoveUnused);
    }

    /// <summary>Points a location at a copy of its volume on another node.</summary>
    /// <param name="identity">The identity of a copy that the node may not have reported yet.</param>
    public static void Move(IStoreTransaction tx, string id, DataLocation location, Node node, string? identity = null)
    {
        DataLocation moved = location.Clone();
        moved.NodeId = node.Id;
        moved.EngineId = "";
        moved.HasDuplicateEngineId = false;
        moved.Identity = identity ?? "";
        moved.WasReported &= identity is null;
        Describe(moved, node, tx);
        Write(tx, id, moved);
    }

    // Ignore tasks marked for shutdown. They may be reported late by a lost node whose data the user has abandoned.
    private static bool HasStarted(ClusterTask task) =>
        task.DesiredState is TaskState.Running or TaskState.Complete
        && task.ObservedState() is TaskState.Starting or TaskState.Running or TaskState.Complete or TaskState.Failed;

    private static bool IsAboutToStart(ClusterTask task) =>
        task.DesiredState is TaskState.Running or TaskState.Complete
        && task.ObservedState() == TaskState.Ready
        && PinnedTasks.AwaitsLocation(task);

    private static bool PinsAlike(ServiceSpec before, ServiceSpec after) =>
        LocalVolumes.HasOneReplica(before) == LocalVolumes.HasOneReplica(after)
        && LocalVolumes.StayLabel.Get(before.Annotations) == LocalVolumes.StayLabel.Get(after.Annotations);

    // Also labels tasks that were placed by an earlier version, or whose service has been scaled since.
    private static bool TryUpdatePin(IControllerContext context, string taskId)
    {
        IStoreReader head = context.Head;
        if (head.Get<ClusterTask>(taskId) is not { } task || head.Get<Service>(task.ServiceId) is not { } service)
        {
            return true;
        }

        bool isPinned = head.Get<Node>(task.NodeId) is { } node && ExpectedData.IsPinned(service.Spec, task, node);
        bool isCurrent = isPinned == PinnedTasks.IsPinned(task) && !PinnedTasks.AwaitsLocation(task);
        return isCurrent
            || !(HasStarted(task) || IsAboutToStart(task))
            || context.TryUpdateOrSkip(task, tx => tx.Update(PinnedTasks.With(task, isPinned)));
    }

    // The node's last volume report may predate the deletion, so check task rejections too.
    private static bool HasMissedData(ClusterTask task) =>
        task.DesiredState <= TaskState.Complete
        && task.ObservedState() == TaskState.Rejected
        && task.Status.GetReason() == StatusReason.DataGone;

    private void Enqueue(ClusterTask task)
    {
        if (
            task is { NodeId.Length: > 0, DesiredState: TaskState.Running or TaskState.Complete, Spec.Container.Mounts.Count: > 0 }
            && task.MustRun()
        )
        {
            _users.Add(task.Id);
        }

        // Every status of a run or sandbox counts, because a short run may already be removed when the first one arrives.
        bool followsVolume = LocalVolumes.GetFollowedSources(task).Count > 0;
        bool usesData = HasStarted(task) || IsAboutToStart(task);
        if (followsVolume || ((usesData || HasMissedData(task)) && LocalVolumes.GetSources(task.Spec).Count > 0))
        {
            _tasks.Add(task.Id);
        }

        if (usesData && task.MustRun() && task.ServiceId.Length > 0 && task.Spec?.Container?.Mounts.Count > 0)
        {
            _pins.Add(task.Id);
        }
    }

    private void EnqueueWriter(Service service, Service? old)
    {
        if (
            LocalVolumes.GetSources(service.Spec?.Task) is { Count: > 0 } sources
            && sources.Except(LocalVolumes.GetSources(old?.Spec?.Task)).Any()
        )
        {
            _writers.Add(service.Id);
        }
    }

    private void EnqueueReaders(IStoreReader head)
    {
        IEnumerable<Service> readers = head.All<Service>()
            .Where(service =>
                service.Spec?.Replicated is not null && _movedSources.Overlaps(LocalVolumes.GetReadSources(service.Spec.Task))
            );
        foreach (ClusterTask task in readers.SelectMany(service => head.TasksByService(service.Id)))
        {
            _readers.Add(task.Id);
        }

        _movedSources.Clear();
    }

    private static bool TryRecord(IControllerContext context, string taskId)
    {
        IStoreReader head = context.Head;
        if (head.Get<ClusterTask>(taskId) is not { } task || head.Get<Node>(task.NodeId) is not { } node)
        {
            return true;
        }

        if (TaskSettings.IsStandalone(task))
        {
            return StandaloneVolumes.TryIdentify(context, task, node);
        }

        if (head.Get<Service>(task.ServiceId) is not { } service || !task.HasSlotNumber(service))
        {
            return true;
        }

        foreach (string source in LocalVolumes.GetSources(task.Spec))
        {
            string id = DataLocationRecords.GetId(service.Spec, task, source);
            ulong slot = DataLocationRecords.GetSlot(service.Spec, task, source);
            string volume = LocalVolumes.GetName(source, task, node);
            DataLocation? stored = DataLocationRecords.Read(head.Get<Resource>(id));
            string identity = EngineVolumes.GetIdentity(task, volume);
            bool isSamePlace = stored?.NodeId == node.Id && stored.ServiceId == service.Id && stored.Volume == volume;
            if (HasMissedData(task))
            {
                if (
                    isSamePlace
                    && !stored!.WasReported
                    && !context.TryUpdateOrSkip(task, tx => Write(tx, id, stored.WithWasReported(true)))
                )
                {
                    return false;
                }

                continue;
            }

            // An older task must not override a copy that the user has accepted on the same node.
            bool isKnown =
                isSamePlace
                && (
                    identity.Length == 0
                    || identity == stored!.Identity
                    || (stored.Identity.Length > 0 && task.ObservedState().IsTerminal())
                );
            bool isCache = LocalVolumes.MayLoseData(service.Spec.Annotations);
            if (isKnown && stored!.IsCache != isCache && !context.TryUpdateOrSkip(task, tx => Write(tx, id, stored.WithIsCache(isCache))))
            {
                return false;
            }

            if (isKnown || EngineVolumes.IsRemote(node, volume) || IsSuperseded(task, slot, head))
            {
                continue;
            }

            var location = new DataLocation
            {
                Service = service.Spec.Annotations.Name,
                ServiceId = service.Id,
                Slot = slot,
                Source = source,
                Volume = volume,
                NodeId = node.Id,
                Identity = identity,
                IsCache = isCache,
            };
            Describe(location, node, head);
            if (!context.TryUpdateOrSkip(task, tx => Write(tx, id, location)))
            {
                return false;
            }
        }

        return true;
    }

    // A slot can have a newer task after a start-first update or a later run of a batch job.
    private static bool IsSuperseded(ClusterTask task, ulong slot, IStoreReader head) =>
        head.TasksBySlot(task.ServiceId, slot)
            .Any(other =>
                slot == task.Slot
                    ? other.GetOrder() > task.GetOrder() && (HasStarted(other) || other.GetRun() != task.GetRun())
                    : other.DesiredState < TaskState.Remove
            );

    public static void Describe(DataLocation location, Node node, IStoreReader head)
    {
        string engine = EngineVolumes.GetEngineId(node);
        if (engine.Length > 0 && engine != location.EngineId)
        {
            location.EngineId = engine;
            location.HasDuplicateEngineId = head.All<Node>()
                .Any(n => n.Id != node.Id && n.Status?.State == NodeStatus.Types.State.Ready && EngineVolumes.GetEngineId(n) == engine);
        }

        location.Hostname = node.Description?.Hostname ?? node.Id;

        // Until a task has identified a sandbox's volume, the report may be about a removed one with the same name.
        bool trustsReport = location.Identity.Length > 0 || !DataLocationRecords.IsStandalone(location);
        if (trustsReport && EngineVolumes.Has(node, location.Volume) == true && !DataLocationRecords.IsReplaced(location, node))
        {
            location.WasReported = true;
            location.Identity = EngineVolumes.GetIdentity(node, location.Volume) is { Length: > 0 } identity ? identity : location.Identity;
        }
    }

    private void EnqueueRecords(IStoreReader head)
    {
        var unused = new List<Resource>();
        foreach (Resource record in head.ResourcesByKind(DataLocationRecords.Kind))
        {
            if (DataLocationRecords.Read(record) is not { } location || !(_mustCheckAll || _changedNodes.Contains(location.NodeId)))
            {
                continue;
            }

            _records.Add(record.Id);
            if (!IsUsed(location, head.GetByName<Service>(location.Service)))
            {
                unused.Add(record);
            }
        }

        foreach (Resource record in unused.OrderByDescending(static r => r.Meta.Version.Index).Skip(MaxUnused))
        {
            _excess.Add(record.Id);
        }

        _mustCheckAll = false;
        _changedNodes.Clear();
    }

    // A sandbox can return at any time, so its location stays until the user removes the volume.
    private static bool IsUsed(DataLocation location, Service? service) =>
        DataLocationRecords.IsStandalone(location) || LocalVolumes.GetSources(service?.Spec?.Task).Contains(location.Source);

    // After a scale-down, the remaining slot numbers may not be contiguous.
    private static bool HasTask(DataLocation location, IStoreReader head) =>
        head.TasksBySlot(location.ServiceId, location.Slot)
            .Any(t => t.IsActive() && LocalVolumes.GetSources(t.Spec).Contains(location.Source));

    // Syncs the location with the node's latest volume report.
    private static bool TryRefresh(IControllerContext context, string id)
    {
        IStoreReader head = context.Head;
        Resource? record = head.Get<Resource>(id);
        if (DataLocationRecords.Read(record) is not { } stored || head.Get<Node>(stored.NodeId) is not { } node)
        {
            return true;
        }

        // Removing a service or slot and then its volume signals that the user wants a fresh start. If only the volume or the whole disk is
        // gone, the service waits and reports why.
        bool isDeleted = DataLocationRecords.IsDeleted(stored, node);
        Service? service = head.Get<Service>(stored.ServiceId);
        ulong replicas = service?.Spec.Replicated?.Replicas ?? 0;
        bool isScaledDown = replicas > 0 && stored.Slot > replicas && !HasTask(stored, head);
        bool isGivenUp = isDeleted && stored.EngineId == EngineVolumes.GetEngineId(node) && (!IsUsed(stored, service) || isScaledDown);
        if (isGivenUp || EngineVolumes.IsRemote(node, stored.Volume))
        {
            return context.TryUpdateOrSkip(record!, tx => tx.Remove<Resource>(id));
        }

        if (isDeleted)
        {
            return true;
        }

        DataLocation location = stored.Clone();
        Describe(location, node, head);
        return location.Equals(stored) || context.TryUpdateOrSkip(record!, tx => Write(tx, id, location));
    }

    private static bool TryRemoveUnused(IControllerContext context, string id)
    {
        Resource? record = context.Head.Get<Resource>(id);
        if (DataLocationRecords.Read(record) is not { } location || IsUsed(location, context.Head.GetByName<Service>(location.Service)))
        {
            return true;
        }

        return context.TryUpdateOrSkip(record!, tx => tx.Remove<Resource>(id));
    }

    /// <summary>Stores a location under a deterministic ID, so that a restore can recognize existing locations.</summary>
    public static void Write(IStoreTransaction tx, string id, DataLocation location) =>
        ManagedKinds.Write(
            tx,
            DataLocationRecords.Kind,
            "The node on which each local volume is stored. Maintained by the managers.",
            id,
            location,
            id
        );
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.WellKnownTypes;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>An orchestrator's cached state for a service. It can be fully rebuilt from the store.</summary>
internal sealed class ServiceEntry(Service service)
{
    private ServiceSpec? _spec;
    private ObjectVersion? _version;
    private Timestamp? _updateStarted;
    private JobStatus? _jobStatus;
    private bool _isBuilt;
    private ulong _firstFree = 1;
    private Queue<SlotKey> _slotsToRemove = new();

    /// <summary>The latest version of the service.</summary>
    public Service Service { get; private set; } = service;

    public SortedDictionary<SlotKey, SlotInfo> SlotsInUse { get; } = [];

    /// <summary>Free slots that still have old tasks.</summary>
    public SortedSet<SlotKey> FreeSlotsWithTasks { get; } = [];

    /// <summary>The number of slots with a running or pending task.</summary>
    public int ActiveSlots { get; private set; }

    /// <summary>The slots that are waiting for a dependency to become ready.</summary>
    public SortedSet<SlotKey> HeldSlots { get; } = [];

    /// <summary>Whether <see cref="HeldSlots"/> needs rechecking because a dependency may have become ready.</summary>
    public bool MustCheckHeldSlots { get; set; }

    public SortedSet<SlotKey> SlotsToCheck { get; } = [];

    public UpdateProgress Update { get; private set; } = new();

    /// <summary>Stores the new version of the service.</summary>
    /// <returns>True if all slots need rechecking, because the spec changed or an update or batch job run started.</returns>
    public bool Refresh(Service now)
    {
        // Promoting a global service's canaries stops its tasks on nodes that don't satisfy the new constraints.
        bool isPromoted = now.Spec?.Global is not null && Service.HasActiveCanaries() && !now.HasActiveCanaries();
        Service = now;
        if (
            _isBuilt
            && !isPromoted
            && ReferenceEquals(_spec, now.Spec)
            && Equals(_version, now.SpecVersion)
            && Equals(_updateStarted, now.UpdateStatus?.StartedAt)
            && Equals(_jobStatus, now.JobStatus)
        )
        {
            return false;
        }

        _spec = now.Spec;
        _version = now.SpecVersion;
        _updateStarted = now.UpdateStatus?.StartedAt;
        _jobStatus = now.JobStatus;
        _isBuilt = true;
        Update = new UpdateProgress();
        _firstFree = 1;
        _slotsToRemove.Clear();
        SlotsInUse.Clear();
        ActiveSlots = 0;
        FreeSlotsWithTasks.Clear();
        return true;
    }

    /// <summary>Stores the state of a slot.</summary>
    public void Set(SlotKey key, SlotInfo info, bool hasTasks)
    {
        bool wasActive = SlotsInUse.TryGetValue(key, out SlotInfo before) && before.State == SlotState.Active;
        ActiveSlots += (info.State == SlotState.Active ? 1 : 0) - (wasActive ? 1 : 0);
        if (info.State == SlotState.Empty)
        {
            SlotsInUse.Remove(key);
            _firstFree = Math.Min(_firstFree, Math.Max(key.Slot, 1));
        }
        else
        {
            SlotsInUse[key] = info;
        }

        if (info.State == SlotState.Empty && hasTasks)
        {
            FreeSlotsWithTasks.Add(key);
        }
        else
        {
            FreeSlotsWithTasks.Remove(key);
        }
    }

    /// <summary>Gets the lowest free slot, caching the result to avoid rescanning lower slots for each new task.</summary>
    public ulong FirstFreeSlot()
    {
        while (SlotsInUse.ContainsKey(SlotKey.Numbered(_firstFree)))
        {
            _firstFree++;
        }

        return _firstFree;
    }

    /// <summary>Gets the slots to remove when the service has more slots than desired.</summary>
    /// <remarks>
    /// Scaling down a large service takes many turns. The selection is cached because recomputing it every turn would take quadratic time.
    /// </remarks>
    /// <param name="desired">The desired number of slots. It must be lower than the current number.</param>
    /// <param name="findBusy">Finds the slots that are serving clients or doing work.</param>
    public IEnumerable<SlotKey> SlotsToRemove(ulong desired, Func<IReadOnlySet<ulong>> findBusy)
    {
        int excess = checked((int)((ulong)SlotsInUse.Count - desired));
        while (_slotsToRemove.TryPeek(out SlotKey key) && !SlotsInUse.ContainsKey(key))
        {
            _slotsToRemove.Dequeue();
        }

        if (_slotsToRemove.Count != excess)
        {
            _slotsToRemove = new(ScaleDownOrder.Choose(Service.Spec, SlotsInUse, excess, findBusy()));
        }

        return _slotsToRemove;
    }
}

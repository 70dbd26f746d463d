// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Identifies a slot, which holds one replica of a service. Slots are keyed by number, or by node for global services.</summary>
internal readonly record struct SlotKey(ulong Slot, string NodeId) : IComparable<SlotKey>
{
    public static SlotKey Of(ClusterTask task) => task.Slot != 0 ? Numbered(task.Slot) : new(0, task.NodeId);

    /// <summary>
    /// Gets a task's slot key for any service mode. Replicated batch jobs number their slots from 0, as in SwarmKit, but their keys start
    /// at 1 because 0 denotes an unnumbered slot.
    /// </summary>
    public static SlotKey Of(ClusterTask task, Service? service) =>
        service?.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob ? Numbered(task.Slot + 1) : Of(task);

    public static SlotKey Numbered(ulong slot) => new(slot, "");

    /// <summary>Converts this key to the slot number stored on tasks.</summary>
    public ulong ToTaskSlot(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob ? Slot - 1 : Slot;

    /// <summary>Gets a service's tasks in this slot.</summary>
    public IEnumerable<ClusterTask> GetTasks(Service service, IStoreReader state) =>
        Slot != 0 ? state.TasksBySlot(service.Id, ToTaskSlot(service)) : state.TasksByServiceAndNode(service.Id, NodeId);

    public int CompareTo(SlotKey other) =>
        Slot != other.Slot ? Slot.CompareTo(other.Slot) : string.CompareOrdinal(NodeId ?? "", other.NodeId ?? "");
}

/// <summary>Identifies a slot within a specific service. The default key refers to the service itself.</summary>
internal readonly record struct SlotAddress(string ServiceId, SlotKey Key) : IComparable<SlotAddress>
{
    public int CompareTo(SlotAddress other)
    {
        int order = string.CompareOrdinal(ServiceId, other.ServiceId);
        return order != 0 ? order : Key.CompareTo(other.Key);
    }
}

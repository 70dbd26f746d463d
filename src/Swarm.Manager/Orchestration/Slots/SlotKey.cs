// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Store;

namespace Swarm.Manager;

/// <summary>Identifies a slot, which has one running task of a service: a numbered slot, or a node for a global service.</summary>
internal readonly record struct SlotKey(ulong Slot, string NodeId) : IComparable<SlotKey>
{
    public static SlotKey Of(ClusterTask task) => task.Slot != 0 ? Numbered(task.Slot) : new(0, task.NodeId);

    /// <summary>
    /// Gets the slot of a task of any service. Replicated batch jobs have slots from 0, as in SwarmKit. Their keys start at 1, because the
    /// number 0 means a slot without a number.
    /// </summary>
    public static SlotKey Of(ClusterTask task, Service? service) =>
        service?.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob ? Numbered(task.Slot + 1) : Of(task);

    public static SlotKey Numbered(ulong slot) => new(slot, "");

    /// <summary>Gets the number that tasks in this slot have.</summary>
    public ulong ToTaskSlot(Service service) => service.Spec?.ModeCase == ServiceSpec.ModeOneofCase.ReplicatedJob ? Slot - 1 : Slot;

    /// <summary>Gets the tasks in this slot of a service.</summary>
    public IEnumerable<ClusterTask> GetTasks(Service service, IStoreReader state) =>
        Slot != 0 ? state.TasksBySlot(service.Id, ToTaskSlot(service)) : state.TasksByServiceAndNode(service.Id, NodeId);

    public int CompareTo(SlotKey other) =>
        Slot != other.Slot ? Slot.CompareTo(other.Slot) : string.CompareOrdinal(NodeId ?? "", other.NodeId ?? "");
}

/// <summary>A slot of a service. The default key means the service itself.</summary>
internal readonly record struct SlotAddress(string ServiceId, SlotKey Key) : IComparable<SlotAddress>
{
    public int CompareTo(SlotAddress other)
    {
        int order = string.CompareOrdinal(ServiceId, other.ServiceId);
        return order != 0 ? order : Key.CompareTo(other.Key);
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Store;

namespace Swarm.Tests;

/// <summary>Totals the reservations on a node. It shares no code with the scheduler so that it can catch scheduler bugs.</summary>
internal static class NodeReservations
{
    /// <summary>Determines whether a task holds resources on its node.</summary>
    public static bool AreHeldBy(ClusterTask task) =>
        task.NodeId.Length > 0 && task.ObservedState() >= TaskState.Assigned && task.HoldsResources();

    /// <summary>Finds the first resource on a node that is double-booked or overcommitted.</summary>
    /// <returns>A one-line description of the problem, or null if there is none or the node is unknown.</returns>
    public static string? FindExcess(IStoreReader state, string nodeId)
    {
        if (state.Get<Node>(nodeId)?.Description?.Resources is not { } capacity)
        {
            return null;
        }

        ClusterTask[] tasks = [.. state.TasksByNode(nodeId).Where(AreHeldBy)];
        return FindExcess("CPU", tasks, static r => r.NanoCpus, capacity.NanoCpus)
            ?? FindExcess("memory", tasks, static r => r.MemoryBytes, capacity.MemoryBytes)
            ?? FindSharedPort(tasks)
            ?? FindExcessOfGenericResources(tasks, capacity);
    }

    private static string? FindExcess(string name, ClusterTask[] tasks, Func<Resources, long> reserved, long available)
    {
        Int128 sum = 0;
        foreach (ClusterTask task in tasks)
        {
            sum += task.Spec?.Resources?.Reservations is { } reservations ? Math.Max(0, reserved(reservations)) : 0;
        }

        // Tasks without reservations can run on a node that reports no resources.
        return sum > available && sum > 0 ? $"tasks reserve {sum} of {available} {name}" : null;
    }

    private static string? FindSharedPort(ClusterTask[] tasks)
    {
        var ports = new HashSet<(PortConfig.Types.Protocol, uint)>();
        foreach (ClusterTask task in tasks)
        {
            IEnumerable<PortConfig> own = task.Endpoint?.Ports is { Count: > 0 } allocated ? allocated : task.Endpoint?.Spec?.Ports ?? [];
            foreach (PortConfig port in own.Where(static p => p is { PublishMode: PortConfig.Types.PublishMode.Host, PublishedPort: > 0 }))
            {
                if (!ports.Add((port.Protocol, port.PublishedPort)))
                {
                    return $"two tasks use host port {port.PublishedPort}/{port.Protocol}";
                }
            }
        }

        return null;
    }

    private static string? FindExcessOfGenericResources(ClusterTask[] tasks, Resources capacity)
    {
        var free = new HashSet<(string Kind, string Name)>();
        var amounts = new SortedDictionary<string, long>(StringComparer.Ordinal);
        foreach (GenericResource listed in capacity.Generic)
        {
            if (listed.NamedResourceSpec is { } name)
            {
                free.Add((name.Kind, name.Value));
            }
            else if (listed.DiscreteResourceSpec is { } count)
            {
                amounts[count.Kind] = amounts.GetValueOrDefault(count.Kind) + count.Value;
            }
        }

        // Ignore resource kinds the node doesn't advertise. A plugin can claim these, and only it knows whether tasks can share them.
        HashSet<string> named = [.. free.Select(static f => f.Kind)];
        foreach (GenericResource used in tasks.SelectMany(static t => t.AssignedGenericResources))
        {
            if (used.NamedResourceSpec is { } name && named.Contains(name.Kind) && !free.Remove((name.Kind, name.Value)))
            {
                return $"{name.Kind} {name.Value} is used twice, or does not exist";
            }

            if (used.DiscreteResourceSpec is { } count && amounts.ContainsKey(count.Kind) && (amounts[count.Kind] -= count.Value) < 0)
            {
                return $"tasks use {-amounts[count.Kind]} {count.Kind} more than the node has";
            }
        }

        return null;
    }
}

// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf;
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Extracts scheduling requirements from a task.</summary>
internal static class TaskDemands
{
    /// <summary>Gets the reserved CPU, in billionths of a CPU. Negative values count as 0.</summary>
    public static long NanoCpus(ClusterTask task) => Math.Max(0, task.Spec?.Resources?.Reservations?.NanoCpus ?? 0);

    /// <summary>Gets the reserved memory, in bytes. Negative values count as 0.</summary>
    public static long MemoryBytes(ClusterTask task) => Math.Max(0, task.Spec?.Resources?.Reservations?.MemoryBytes ?? 0);

    /// <summary>
    /// Gets the total reserved amount of each generic resource kind, in request order. Totals are 128-bit to avoid overflow.
    /// </summary>
    public static IReadOnlyList<(string Kind, Int128 Count)> Generic(ClusterTask task)
    {
        if (task.Spec?.Resources?.Reservations?.Generic is not { Count: > 0 } requested)
        {
            return [];
        }

        var demands = new List<(string Kind, Int128 Count)>(requested.Count);
        foreach (GenericResource resource in requested)
        {
            // A named resource counts as one unit of its kind.
            DiscreteGenericResource? demand = resource.NamedResourceSpec is { } named
                ? new() { Kind = named.Kind, Value = 1 }
                : resource.DiscreteResourceSpec;
            if (demand is not { Value: > 0 })
            {
                continue;
            }

            int at = demands.FindIndex(d => d.Kind == demand.Kind);
            if (at < 0)
            {
                demands.Add((demand.Kind, demand.Value));
            }
            else
            {
                demands[at] = (demand.Kind, demands[at].Count + demand.Value);
            }
        }

        return demands;
    }

    /// <summary>Gets the generic resources that the task reserves by name.</summary>
    public static IEnumerable<NamedGenericResource> Named(ClusterTask task) =>
        task.Spec?.Resources?.Reservations?.Generic is { Count: > 0 } requested
            ? requested.Select(static r => r.NamedResourceSpec).OfType<NamedGenericResource>()
            : [];

    /// <summary>
    /// Gets the task's host ports from its allocated endpoint, or from the endpoint spec before allocation. Port 0 is excluded, because the
    /// node picks a free port for it.
    /// </summary>
    public static IEnumerable<(PortConfig.Types.Protocol Protocol, uint Port)> HostPorts(ClusterTask task)
    {
        RepeatedField<PortConfig>? ports = task.Endpoint?.Ports is { Count: > 0 } allocated ? allocated : task.Endpoint?.Spec?.Ports;
        return ports is { Count: > 0 } ? Find(ports) : [];

        static IEnumerable<(PortConfig.Types.Protocol, uint)> Find(RepeatedField<PortConfig> ports)
        {
            foreach (PortConfig port in ports)
            {
                if (port.PublishMode == PortConfig.Types.PublishMode.Host && port.PublishedPort != 0)
                {
                    yield return (port.Protocol, port.PublishedPort);
                }
            }
        }
    }

    /// <summary>Gets whether the task uses node-local volumes, in which case its placement depends on its slot.</summary>
    public static bool HasLocalVolumes(ClusterTask task) =>
        LocalVolumes.GetSources(task.Spec).Count > 0 || LocalVolumes.GetReadSources(task.Spec).Count > 0;

    /// <summary>Gets a task's service version, or null if it has none.</summary>
    public static ServiceVersion? VersionOf(ClusterTask task) =>
        task.ServiceId.Length > 0 && task.SpecVersion is { } version ? new ServiceVersion(task.ServiceId, version.Index) : null;

    /// <summary>Gets the key under which a task's failures are remembered. Standalone tasks share one per image or program.</summary>
    public static ServiceVersion? FailureKeyOf(ClusterTask task) =>
        TaskSettings.IsStandalone(task) ? new ServiceVersion(ProgramOf(task.Spec), 0) : VersionOf(task);

    /// <summary>
    /// Whether two versions of a task have the same requirements. Copies share their unchanged parts, so the comparison is fast.
    /// </summary>
    public static bool HaveSameDemands(ClusterTask left, ClusterTask right) =>
        left.Slot == right.Slot
        && left.NodeId == right.NodeId
        && Same(left.Spec, right.Spec)
        && Same(left.Endpoint, right.Endpoint)
        && Same(left.LogDriver, right.LogDriver)
        && Same(left.Networks, right.Networks);

    private static string ProgramOf(TaskSpec? spec)
    {
        try
        {
            return spec?.Generic?.Payload switch
            {
                null => $"image:{spec?.Container?.Image}",
                { } any when any.Is(ProcessSpec.Descriptor) => $"process:{ProcessSpec.Parser.ParseFrom(any.Value).Command}",
                { } any when any.Is(InProcessSpec.Descriptor) => $"in-process:{InProcessSpec.Parser.ParseFrom(any.Value).Name}",
                { } any => $"type:{any.TypeUrl}",
            };
        }
        catch (InvalidProtocolBufferException)
        {
            return "invalid:";
        }
    }

    private static bool Same(object? left, object? right) => ReferenceEquals(left, right) || Equals(left, right);
}

/// <summary>Identifies a service version. All tasks of one version have the same requirements.</summary>
internal readonly record struct ServiceVersion(string ServiceId, ulong Version);

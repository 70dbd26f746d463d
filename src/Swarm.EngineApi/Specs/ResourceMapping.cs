// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.EngineApi.Services.Specs;

/// <summary>Converts node and task resources.</summary>
internal static class ResourceMapping
{
    /// <summary>Converts a task's resource requirements. The process limit is stored in the container spec.</summary>
    public static DockerResourceRequirements? ToDocker(TaskSpec task)
    {
        ResourceRequirements? stored = task.Resources;
        long pids = task.Container?.PidsLimit ?? 0;
        return stored is null && pids == 0
            ? null
            : new DockerResourceRequirements
            {
                Limits =
                    stored?.Limits is null && pids == 0
                        ? null
                        : new DockerLimit
                        {
                            NanoCpus = stored?.Limits?.NanoCpus ?? 0,
                            MemoryBytes = stored?.Limits?.MemoryBytes ?? 0,
                            Pids = pids,
                        },
                Reservations = stored?.Reservations is { } reservations ? ToDocker(reservations) : null,
            };
    }

    /// <summary>Converts node resources or task reservations.</summary>
    public static DockerResources ToDocker(Resources stored) =>
        new()
        {
            NanoCpus = stored.NanoCpus,
            MemoryBytes = stored.MemoryBytes,
            GenericResources = ToDocker(stored.Generic),
        };

    /// <summary>Converts resources other than CPU and memory.</summary>
    public static List<DockerGenericResource> ToDocker(IEnumerable<GenericResource> stored) =>
        [.. stored.Select(ToDocker).OfType<DockerGenericResource>()];

    /// <summary>Converts resource requirements sent by a client.</summary>
    public static ResourceRequirements? ToStored(DockerResourceRequirements? sent) =>
        sent is null
            ? null
            : new ResourceRequirements
            {
                Limits = sent.Limits is { } limits ? new Resources { NanoCpus = limits.NanoCpus, MemoryBytes = limits.MemoryBytes } : null,
                Reservations = sent.Reservations is { } reserved
                    ? new Resources
                    {
                        NanoCpus = reserved.NanoCpus,
                        MemoryBytes = reserved.MemoryBytes,
                        Generic = { (reserved.GenericResources ?? []).Select(ToStored).OfType<GenericResource>() },
                    }
                    : null,
            };

    private static DockerGenericResource? ToDocker(GenericResource stored) =>
        stored switch
        {
            { DiscreteResourceSpec: { } count } => new()
            {
                DiscreteResourceSpec = new() { Kind = count.Kind, Value = count.Value },
            },
            { NamedResourceSpec: { } item } => new()
            {
                NamedResourceSpec = new() { Kind = item.Kind, Value = item.Value },
            },
            _ => null,
        };

    private static GenericResource? ToStored(DockerGenericResource sent) =>
        sent switch
        {
            { DiscreteResourceSpec: { } count } => new()
            {
                DiscreteResourceSpec = new() { Kind = count.Kind, Value = count.Value },
            },
            { NamedResourceSpec: { } item } => new()
            {
                NamedResourceSpec = new() { Kind = item.Kind, Value = item.Value },
            },
            _ => null,
        };
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>Identifies a secret or config that a task depends on.</summary>
internal readonly record struct DependencyKey(ResourceType Kind, string Id);

/// <summary>Determines which tasks and dependencies a node needs.</summary>
internal static class TaskAssignments
{
    /// <summary>Determines whether a task has been assigned to the node and should be sent to it.</summary>
    public static bool IsSentTo(ClusterTask? task, string nodeId) =>
        task is not null && task.NodeId == nodeId && task.ObservedState() >= TaskState.Assigned;

    /// <summary>Checks whether the task still needs its secrets and configs.</summary>
    public static bool NeedsDependencies(ClusterTask task) => !task.ObservedState().IsTerminal();

    /// <summary>Returns a task's distinct secrets and configs, in spec order.</summary>
    public static IReadOnlyList<DependencyKey> Dependencies(ClusterTask task)
    {
        if (task.Spec is not { } spec)
        {
            return [];
        }

        ContainerSpec? container = spec.RuntimeCase == TaskSpec.RuntimeOneofCase.Container ? spec.Container : null;
        if (spec.ResourceReferences.Count == 0 && (container is null || container.Secrets.Count + container.Configs.Count == 0))
        {
            return [];
        }

        var found = new List<DependencyKey>();
        if (container is not null)
        {
            foreach (SecretReference secret in container.Secrets)
            {
                Add(found, new DependencyKey(ResourceType.Secret, secret.SecretId));
            }

            foreach (ConfigReference config in container.Configs)
            {
                // The node also needs configs that only the runtime uses, for example a credential spec.
                Add(found, new DependencyKey(ResourceType.Config, config.ConfigId));
            }
        }

        foreach (ResourceReference reference in spec.ResourceReferences)
        {
            if (reference.ResourceType is ResourceType.Secret or ResourceType.Config)
            {
                Add(found, new DependencyKey(reference.ResourceType, reference.ResourceId));
            }
        }

        return found;
    }

    /// <summary>Determines whether two versions of a task look the same to the node, ignoring status and store metadata.</summary>
    public static bool SameForNode(ClusterTask a, ClusterTask b) =>
        ReferenceEquals(a, b)
        || (
            a.DesiredState == b.DesiredState
            && a.NodeId == b.NodeId
            && a.ServiceId == b.ServiceId
            && a.Slot == b.Slot
            && Same(a.Spec, b.Spec)
            && Same(a.SpecVersion, b.SpecVersion)
            && Same(a.Annotations, b.Annotations)
            && Same(a.ServiceAnnotations, b.ServiceAnnotations)
            && Same(a.Networks, b.Networks)
            && Same(a.Endpoint, b.Endpoint)
            && Same(a.LogDriver, b.LogDriver)
            && Same(a.AssignedGenericResources, b.AssignedGenericResources)
            && Same(a.JobIteration, b.JobIteration)
            && Same(a.Volumes, b.Volumes)
        );

    // Copies share unchanged fields, so comparing references is usually enough.
    private static bool Same<T>(T? a, T? b)
        where T : class => ReferenceEquals(a, b) || (a is not null && a.Equals(b));

    private static void Add(List<DependencyKey> found, DependencyKey key)
    {
        if (key.Id.Length != 0 && !found.Contains(key))
        {
            found.Add(key);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>Finds the secrets and configs that a generic task uses (<see cref="TaskSpec.ResourceReferences"/>).</summary>
public static class TaskReferences
{
    /// <summary>Gets the secrets that the task uses, in the order of its specification.</summary>
    /// <param name="dependencies">The secrets and configs of the node.</param>
    /// <returns>The secrets. Do not change them.</returns>
    /// <exception cref="TaskControllerException">Temporary error: the node does not have one of the secrets, or does not have it
    /// yet.</exception>
    public static IEnumerable<Secret> Secrets(ClusterTask task, ITaskDependencies dependencies) =>
        Referenced(task, ResourceType.Secret).Select(id => dependencies.GetSecret(id) ?? throw Missing("secret", id));

    /// <summary>Gets the configs that the task uses, in the order of its specification.</summary>
    /// <param name="dependencies">The secrets and configs of the node.</param>
    /// <returns>The configs. Do not change them.</returns>
    /// <exception cref="TaskControllerException">Temporary error: the node does not have one of the configs, or does not have it
    /// yet.</exception>
    public static IEnumerable<Config> Configs(ClusterTask task, ITaskDependencies dependencies) =>
        Referenced(task, ResourceType.Config).Select(id => dependencies.GetConfig(id) ?? throw Missing("config", id));

    private static IEnumerable<string> Referenced(ClusterTask task, ResourceType type) =>
        (task.Spec?.ResourceReferences ?? [])
            .Where(reference => reference.ResourceType == type)
            .Select(static reference => reference.ResourceId);

    private static TaskControllerException Missing(string kind, string id) =>
        new(TaskControllerErrorKind.Temporary, $"this node has not yet received {kind} {id}");
}

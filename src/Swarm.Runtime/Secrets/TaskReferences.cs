// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Runtime;

/// <summary>Finds the secrets and configs that a generic task uses (<see cref="TaskSpec.ResourceReferences"/>).</summary>
public static class TaskReferences
{
    /// <summary>Gets the secrets that a task references, in specification order.</summary>
    /// <param name="dependencies">The node's secrets and configs.</param>
    /// <returns>The secrets. Do not modify them.</returns>
    /// <exception cref="TaskControllerException">Temporary: a secret is not yet available on this node.</exception>
    public static IEnumerable<Secret> Secrets(ClusterTask task, ITaskDependencies dependencies) =>
        Referenced(task, ResourceType.Secret).Select(id => dependencies.GetSecret(id) ?? throw Missing("secret", id));

    /// <summary>Gets the configs that a task references, in specification order.</summary>
    /// <param name="dependencies">The node's secrets and configs.</param>
    /// <returns>The configs. Do not modify them.</returns>
    /// <exception cref="TaskControllerException">Temporary: a config is not yet available on this node.</exception>
    public static IEnumerable<Config> Configs(ClusterTask task, ITaskDependencies dependencies) =>
        Referenced(task, ResourceType.Config).Select(id => dependencies.GetConfig(id) ?? throw Missing("config", id));

    private static IEnumerable<string> Referenced(ClusterTask task, ResourceType type) =>
        (task.Spec?.ResourceReferences ?? [])
            .Where(reference => reference.ResourceType == type)
            .Select(static reference => reference.ResourceId);

    private static TaskControllerException Missing(string kind, string id) =>
        new(TaskControllerErrorKind.Temporary, $"this node has not yet received {kind} {id}");
}

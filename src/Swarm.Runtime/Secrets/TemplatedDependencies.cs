// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Internal;

/// <summary>Expands templated secrets and configs for one task, and passes the rest through unchanged.</summary>
/// <param name="source">The node's secrets and configs.</param>
/// <param name="environment">The task's environment variables, in the form NAME=VALUE.</param>
/// <param name="node">The node's host name and platform, or null if unknown.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TemplatedDependencies(
    ITaskDependencies source,
    ClusterTask task,
    IEnumerable<string> environment,
    NodeDescription? node
) : ITaskDependencies
{
    /// <inheritdoc/>
    /// <exception cref="TaskControllerException">The secret's template is invalid for this task.</exception>
    public Secret? GetSecret(string id)
    {
        Secret? secret = source.GetSecret(id);
        return secret?.Spec?.Templating is { Name.Length: > 0 } templating
            ? secret.WithSpec(secret.Spec.WithData(Expand(secret.Spec.Data, templating, $"secret {secret.Spec.Annotations?.Name}")))
            : secret;
    }

    /// <inheritdoc/>
    /// <exception cref="TaskControllerException">The config's template is invalid for this task.</exception>
    public Config? GetConfig(string id)
    {
        Config? config = source.GetConfig(id);
        return config?.Spec?.Templating is { Name.Length: > 0 } templating
            ? config.WithSpec(config.Spec.WithData(Expand(config.Spec.Data, templating, $"config {config.Spec.Annotations?.Name}")))
            : config;
    }

    /// <inheritdoc/>
    public string? GetVolumePath(string id) => source.GetVolumePath(id);

    /// <inheritdoc/>
    public ITaskNetworks Networks => source.Networks;

    /// <inheritdoc/>
    public Task<IReadOnlyList<IPAddress>> GetNodeAddressesAsync(CancellationToken cancellationToken = default) =>
        source.GetNodeAddressesAsync(cancellationToken);

    /// <summary>Creates the template context for the task's environment variables, which can reference secrets and configs.</summary>
    /// <returns>The context. Expansion throws a temporary error if the node has not yet received a referenced secret or config.</returns>
    public TaskTemplate CreateVariableTemplate() =>
        TaskTemplate.ForVariables(
            task,
            node,
            id => GetSecret(id) ?? throw Missing("secret", id),
            id => GetConfig(id) ?? throw Missing("config", id)
        );

    private ByteString Expand(ByteString data, Driver templating, string what)
    {
        if (templating.Name != SwarmDefaults.TemplateDriver)
        {
            throw new TaskControllerException(
                $"{what}: templates of kind '{templating.Name}' are not supported. Use kind {SwarmDefaults.TemplateDriver}."
            );
        }

        try
        {
            return TaskTemplate
                .ForPayloads(
                    task,
                    environment,
                    node,
                    id => source.GetSecret(id) ?? throw Missing("secret", id),
                    id => source.GetConfig(id) ?? throw Missing("config", id)
                )
                .Expand(data);
        }
        catch (FormatException e)
        {
            throw new TaskControllerException($"cannot expand the template in {what}: {e.Message}", e);
        }
    }

    private static TaskControllerException Missing(string kind, string id) =>
        new(TaskControllerErrorKind.Temporary, $"this node has not yet received {kind} {id}");
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Net;
using Google.Protobuf;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Runtime.Internal;

/// <summary>
/// The secrets and configs of one task. Expands the data of secrets and configs that are templates. The data of other secrets and configs
/// does not change.
/// </summary>
/// <param name="source">The secrets and configs of the node.</param>
/// <param name="environment">The variables of the specification, in the form NAME=VALUE.</param>
/// <param name="node">The host name and platform of the node. Null if unknown.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TemplatedDependencies(
    ITaskDependencies source,
    ClusterTask task,
    IEnumerable<string> environment,
    NodeDescription? node
) : ITaskDependencies
{
    /// <inheritdoc/>
    /// <exception cref="TaskControllerException">The template of the secret is invalid for this task.</exception>
    public Secret? GetSecret(string id)
    {
        Secret? secret = source.GetSecret(id);
        return secret?.Spec?.Templating is { Name.Length: > 0 } templating
            ? secret.WithSpec(secret.Spec.WithData(Expand(secret.Spec.Data, templating, $"secret {secret.Spec.Annotations?.Name}")))
            : secret;
    }

    /// <inheritdoc/>
    /// <exception cref="TaskControllerException">The template of the config is invalid for this task.</exception>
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

    /// <summary>Creates the template context for the environment variables of the task, which can contain secrets and configs.</summary>
    /// <returns>The context. It fails with a temporary error if the node has not received a secret or config yet.</returns>
    public TaskTemplate CreateVariableTemplate() =>
        PayloadTemplate.ForVariables(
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
            return new PayloadTemplate(
                task,
                environment,
                node,
                id => source.GetSecret(id) ?? throw Missing("secret", id),
                id => source.GetConfig(id) ?? throw Missing("config", id)
            ).Expand(data);
        }
        catch (FormatException e)
        {
            throw new TaskControllerException($"cannot expand the template in {what}: {e.Message}", e);
        }
    }

    private static TaskControllerException Missing(string kind, string id) =>
        new(TaskControllerErrorKind.Temporary, $"this node has not yet received {kind} {id}");
}

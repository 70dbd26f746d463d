// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client.Internal;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>
/// Resolves the secret, config and network names in a spec to the IDs that managers require. For a versioned secret or config, the original
/// name resolves to the latest version. Thread-safe.
/// </summary>
internal sealed class ReferenceResolver(ApiCalls calls)
{
    private readonly SecretOperations _secrets = new(calls);
    private readonly ConfigOperations _configs = new(calls);
    private readonly NetworkOperations _networks = new(calls);

    /// <summary>Replaces all names with IDs. Makes no calls if the spec contains no names.</summary>
    /// <param name="spec">The spec to resolve. It is not modified.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>A copy with the IDs filled in, or the original spec if it contains no names.</returns>
    /// <exception cref="SwarmException">A name is unknown or ambiguous.</exception>
    public async Task<ServiceSpec> ResolveAsync(ServiceSpec spec, CancellationToken cancellationToken)
    {
        if (spec.Task is not { } task || !HasNames(task))
        {
            return spec;
        }

        ServiceSpec resolved = spec.Clone();
        await ResolveAsync(resolved.Task, cancellationToken);
        return resolved;
    }

    private static bool HasNames(TaskSpec task) =>
        (
            task.Container is { } container
            && (container.Secrets.Any(IsNamed) || container.Configs.Any(IsNamed) || FindCredentials(container) is not null)
        )
        || task.ResourceReferences.Any(IsNamed)
        || task.Networks.Any(IsNamed);

    private static bool IsNamed(SecretReference secret) => secret.SecretId.Length == 0 && secret.SecretName.Length > 0;

    private static bool IsNamed(ConfigReference config) => config.ConfigId.Length == 0 && config.ConfigName.Length > 0;

    private static bool IsNamed(ResourceReference reference) => reference.ResourceId.Length > 0 && !ObjectNaming.IsId(reference.ResourceId);

    private static bool IsNamed(NetworkAttachmentConfig network) => network.Target.Length > 0 && !ObjectNaming.IsId(network.Target);

    // Finds a credential spec whose config the container does not reference. Without a reference, the node never receives the config.
    private static Privileges.Types.CredentialSpec? FindCredentials(ContainerSpec container) =>
        container.Privileges?.CredentialSpec is { Config.Length: > 0 } credentials
        && !container.Configs.Any(c => c.ConfigId == credentials.Config)
            ? credentials
            : null;

    private async Task ResolveAsync(TaskSpec task, CancellationToken cancellationToken)
    {
        if (task.Container is { } container && FindCredentials(container) is { } credentials)
        {
            Config config = await _configs.ResolveLatestAsync(credentials.Config, cancellationToken);
            credentials.Config = config.Id;

            // As in Docker, this config is not mounted as a file in the container.
            container.Configs.Add(
                new ConfigReference
                {
                    ConfigId = config.Id,
                    ConfigName = config.Spec.Annotations.Name,
                    Runtime = new RuntimeTarget(),
                }
            );
        }

        foreach (SecretReference secret in task.Container?.Secrets.Where(IsNamed) ?? [])
        {
            Secret found = await _secrets.ResolveLatestAsync(secret.SecretName, cancellationToken);
            secret.SecretId = found.Id;
            secret.SecretName = found.Spec.Annotations.Name;
        }

        foreach (ConfigReference config in task.Container?.Configs.Where(IsNamed) ?? [])
        {
            Config found = await _configs.ResolveLatestAsync(config.ConfigName, cancellationToken);
            config.ConfigId = found.Id;
            config.ConfigName = found.Spec.Annotations.Name;
        }

        foreach (ResourceReference reference in task.ResourceReferences.Where(IsNamed))
        {
            reference.ResourceId = reference.ResourceType switch
            {
                ResourceType.Secret => (await _secrets.ResolveLatestAsync(reference.ResourceId, cancellationToken)).Id,
                ResourceType.Config => (await _configs.ResolveLatestAsync(reference.ResourceId, cancellationToken)).Id,
                _ => reference.ResourceId,
            };
        }

        foreach (NetworkAttachmentConfig network in task.Networks.Where(IsNamed))
        {
            network.Target = (await _networks.ResolveAsync(network.Target, cancellationToken)).Id;
        }
    }
}

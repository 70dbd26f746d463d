// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;
using Swarm.Core.Internal;

namespace Swarm.Compose;

/// <summary>Deploys a stack by applying the changes from <see cref="StackPlan"/>. Not thread-safe.</summary>
/// <param name="client">The cluster client.</param>
/// <param name="stack">The desired state.</param>
/// <param name="options">The deployment options.</param>
internal sealed class StackDeployer(SwarmClient client, Stack stack, StackDeployOptions options) : IProgress<StackChange>
{
    private readonly SecretAndConfigDeployer _data = new(client);
    private readonly List<StackChange> _changes = [];
    private readonly ILookup<string, SecretSpec> _secrets = stack.Secrets.ToLookup(static s => s.Annotations.Name);
    private readonly ILookup<string, ConfigSpec> _configs = stack.Configs.ToLookup(static c => c.Annotations.Name);

    /// <summary>Deploys the stack. Call this method only once.</summary>
    /// <param name="cancellationToken">Cancels the deployment. Some changes may already have been applied.</param>
    /// <returns>The applied changes and the stack's services.</returns>
    /// <exception cref="SwarmException">An external object is missing, or a change failed.</exception>
    public async Task<StackDeployment> DeployAsync(CancellationToken cancellationToken)
    {
        DeployedStack deployed = await client.GetStackAsync(stack.Name, cancellationToken);
        RequireExternal(deployed);
        var images = new StackImages(options);
        var services = new List<ServiceSpec>();
        foreach (ServiceSpec service in stack.Services)
        {
            services.Add(await images.PrepareAsync(service, deployed.FindService(service.Annotations.Name)?.Spec, cancellationToken));
        }

        Stack prepared = stack.WithServices(services);
        IReadOnlyList<StackChange> plan = StackPlan.Create(prepared, deployed, options.Prune, options.AllowTwoWriters);
        foreach (StackChange change in plan.Where(static c => !IsDeployedService(c) && !IsDependencyRemoval(c)))
        {
            await PrepareAsync(change, deployed, cancellationToken);
        }

        // Reload the stack, because the services need the IDs of the objects just created.
        deployed = await client.GetStackAsync(stack.Name, cancellationToken);
        var handles = new List<ServiceHandle>();
        Dictionary<string, StackChange> changes = StackPlan
            .Create(prepared, deployed, allowTwoWriters: true)
            .Where(IsDeployedService)
            .ToDictionary(static c => c.Name);
        foreach (ServiceSpec spec in StackConflicts.Order(services, deployed))
        {
            handles.Add(await DeployAsync(changes[spec.Annotations.Name], spec, deployed, cancellationToken));
        }

        IReadOnlyList<string> remaining = options.Prune ? await client.PruneStackAsync(stack, this, cancellationToken) : [];
        IEnumerable<string> labelWarnings = services.Select(GatewayLabels.FindWarning).OfType<string>().Select(static w => w + ".");
        return new StackDeployment(_changes, handles, [.. images.Warnings, .. labelWarnings], remaining);
    }

    public void Report(StackChange value)
    {
        _changes.Add(value);
        options.Progress?.Report(value);
    }

    private static bool IsDeployedService(StackChange change) => change.Kind == ObjectKind.Service && change.Action != StackAction.Remove;

    // These removals must wait, because services use their old networks, secrets and configs until they are updated.
    private static bool IsDependencyRemoval(StackChange change) => change.Kind != ObjectKind.Service && change.Action == StackAction.Remove;

    // Check up front, so that a missing external object does not leave the stack partially deployed.
    private void RequireExternal(DeployedStack deployed)
    {
        foreach (StackReference external in stack.External)
        {
            IStoreObject? found = external.Kind switch
            {
                ObjectKind.Network => deployed.FindNetwork(external.Name),
                ObjectKind.Secret => deployed.FindSecret(external.Name),
                _ => deployed.FindConfig(external.Name),
            };
            if (found is null)
            {
                string kind = external.Kind.ToString().ToLowerInvariant();
                throw new SwarmException(
                    SwarmErrorCode.NotFound,
                    $"stack {stack.Name} needs the {kind} {external.Name}, but it does not exist: create it, or remove external: true from the file"
                );
            }
        }
    }

    private async Task PrepareAsync(StackChange change, DeployedStack deployed, CancellationToken cancellationToken)
    {
        if (change.Action == StackAction.Update)
        {
            // Report after applying, because only the managers can tell whether a secret's data changed.
            bool hasChanged = await ApplyAsync(change, deployed, cancellationToken);
            Report(hasChanged ? change : change with { Action = StackAction.Keep });
        }
        else
        {
            Report(change);
            await ApplyAsync(change, deployed, cancellationToken);
        }
    }

    // Returns false if nothing has changed.
    private async Task<bool> ApplyAsync(StackChange change, DeployedStack deployed, CancellationToken cancellationToken)
    {
        switch (change)
        {
            case { Action: StackAction.Keep }:
                return false;
            case { Action: StackAction.Remove }:
                await client.Services.RemoveAsync(change.Id, cancellationToken);
                return true;
            case { Kind: ObjectKind.Network }:
                await client.Networks.CreateAsync(stack.Networks.First(n => n.Annotations.Name == change.Name), cancellationToken);
                return true;
            case { Kind: ObjectKind.Secret }:
                SecretSpec secret = _secrets[change.Name].First();
                if (deployed.FindSecret(change.Name) is { } latestSecret)
                {
                    if (options.PreservedSecrets.Contains(change.Name))
                    {
                        return false;
                    }

                    return await _data.UpdateAsync(latestSecret, secret, cancellationToken);
                }

                await client.Secrets.CreateAsync(secret, cancellationToken);
                return true;
            default:
                ConfigSpec config = _configs[change.Name].First();
                if (deployed.FindConfig(change.Name) is { } latestConfig)
                {
                    return await _data.UpdateAsync(latestConfig, config, cancellationToken);
                }

                await client.Configs.CreateAsync(config, cancellationToken);
                return true;
        }
    }

    private async Task<ServiceHandle> DeployAsync(
        StackChange change,
        ServiceSpec spec,
        DeployedStack deployed,
        CancellationToken cancellationToken
    )
    {
        Report(change);
        return change.Action switch
        {
            StackAction.Create => await client.Services.CreateAsync(StackPlan.Complete(spec, null, deployed), cancellationToken),
            StackAction.Update => await client.Services.UpdateAsync(
                change.Id,
                stored => StackPlan.Complete(spec, stored, deployed),
                cancellationToken
            ),
            _ => await KeepAsync(deployed.FindService(change.Name)!, cancellationToken),
        };
    }

    // If the file matches the spec restored by an automatic rollback, resubmit it. This clears the failed update status without restarting
    // tasks.
    private async Task<ServiceHandle> KeepAsync(Service service, CancellationToken cancellationToken) =>
        service is { PreviousSpec: null, UpdateStatus.State: UpdateStatus.Types.UpdateState.RollbackCompleted }
            ? await client.Services.UpdateAsync(service.Id, static stored => stored, cancellationToken)
            : new ServiceHandle(client.Services, service);
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>Deploys, finds and removes stacks with a <see cref="SwarmClient"/>. Thread-safe.</summary>
/// <example><c>await client.DeployStackAsync(ComposeFile.Load("shop", "compose.yml"));</c></example>
public static class StackExtensions
{
    /// <summary>
    /// Creates or updates a stack's objects, skipping unchanged ones. This method does not wait for tasks to start; use
    /// <see cref="StackDeployment.WaitAsync"/> for that.
    /// </summary>
    /// <param name="stack">The stack, for example from <see cref="ComposeFile.Load(string, string[])"/>.</param>
    /// <param name="options">The deployment options, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the deployment. Some changes may already have been applied.</param>
    /// <returns>The applied changes and the stack's services.</returns>
    /// <exception cref="SwarmException">
    /// An external object is missing (NotFound, thrown before any changes are made), or a change failed. Fix the problem and redeploy.
    /// </exception>
    public static Task<StackDeployment> DeployStackAsync(
        this SwarmClient client,
        Stack stack,
        StackDeployOptions? options = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(stack);
        return new StackDeployer(client, stack, options ?? new StackDeployOptions()).DeployAsync(cancellationToken);
    }

    /// <summary>
    /// Removes the networks, secrets and configs that are no longer in a stack, as <see cref="DeployStackAsync"/> does with
    /// <see cref="StackDeployOptions.Prune"/>. While a service is updating, the objects it previously used are kept so that it can roll
    /// back.
    /// </summary>
    /// <param name="stack">The deployed stack.</param>
    /// <param name="progress">Receives each removal. <c>Report</c> is called synchronously. Default: none.</param>
    /// <param name="cancellationToken">Cancels the calls. Some objects may already have been removed.</param>
    /// <returns>The objects that could not be removed, with the reason for each.</returns>
    /// <exception cref="SwarmException">The cluster state could not be read.</exception>
    public static async Task<IReadOnlyList<string>> PruneStackAsync(
        this SwarmClient client,
        Stack stack,
        IProgress<StackChange>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(stack);
        DeployedStack deployed = await client.GetStackAsync(stack.Name, cancellationToken);
        var remaining = new List<string>();
        foreach (StackChange unused in StackPlan.FindUnused(stack, deployed))
        {
            string name = $"{unused.Kind.ToString().ToLowerInvariant()} {unused.Name}";
            if (await FindUpdateAsync(client, deployed, unused.Id, cancellationToken) is { } service)
            {
                remaining.Add($"{name} was kept because service {service} is still updating: rerun the command when the update completes");
                continue;
            }

            try
            {
                await RemoveAsync(client, unused.Kind, unused.Id, cancellationToken);
                progress?.Report(unused);
            }
            catch (SwarmException e)
            {
                remaining.Add($"{name} was kept: {e.Message}");
            }
        }

        return remaining;
    }

    /// <summary>Gets a stack's deployed objects.</summary>
    /// <param name="name">The stack name.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>The objects. Use <see cref="StackPlan.Create"/> to compare them with a file.</returns>
    /// <exception cref="SwarmException">A call failed.</exception>
    public static async Task<DeployedStack> GetStackAsync(
        this SwarmClient client,
        string name,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(client);
        return new DeployedStack(
            name,
            await client.Services.ListAsync(cancellationToken: cancellationToken),
            await client.Networks.ListAsync(cancellationToken: cancellationToken),
            await client.Secrets.ListAsync(cancellationToken: cancellationToken),
            await client.Configs.ListAsync(cancellationToken: cancellationToken)
        );
    }

    /// <summary>Lists the stacks that have services.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>The stacks, ordered by name.</returns>
    /// <exception cref="SwarmException">The call failed.</exception>
    public static async Task<IReadOnlyList<StackSummary>> ListStacksAsync(
        this SwarmClient client,
        CancellationToken cancellationToken = default
    )
    {
        ArgumentNullException.ThrowIfNull(client);
        IReadOnlyList<Service> services = await client.Services.ListAsync(
            new() { Labels = { [StackLabels.Namespace] = "" } },
            cancellationToken
        );
        return
        [
            .. services
                .GroupBy(static s => s.Spec.Annotations.Labels[StackLabels.Namespace], StringComparer.Ordinal)
                .Select(static g => new StackSummary(g.Key, g.Count()))
                .OrderBy(static s => s.Name, StringComparer.Ordinal),
        ];
    }

    /// <summary>Removes a stack's services, secrets, configs and networks. Local volumes are kept.</summary>
    /// <param name="name">The stack name.</param>
    /// <param name="wait">How long to wait for the tasks to stop. Default: null, which returns without waiting.</param>
    /// <param name="progress">Receives each change. <c>Report</c> is called synchronously. Default: none.</param>
    /// <param name="cancellationToken">Cancels the calls. Some objects may already have been removed.</param>
    /// <returns>The removed objects, or an empty list if the stack does not exist.</returns>
    /// <exception cref="SwarmException">
    /// Some objects could not be removed, for example because another stack uses them. The rest were removed.
    /// </exception>
    public static async Task<IReadOnlyList<StackChange>> RemoveStackAsync(
        this SwarmClient client,
        string name,
        ServiceWaitOptions? wait = null,
        IProgress<StackChange>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        DeployedStack stack = await client.GetStackAsync(name, cancellationToken);
        var changes = new List<StackChange>();
        var errors = new List<string>();
        var ends = new List<Task>();
        foreach (Service service in stack.Services)
        {
            Report(service);
            if (wait is null)
            {
                await TryAsync(client.Services.RemoveAsync(service.Id, cancellationToken));
            }
            else
            {
                // Stop all services in parallel.
                ends.Add(client.Services.RemoveAsync(service.Id, wait, cancellationToken));
            }
        }

        foreach (Task end in ends)
        {
            await TryAsync(end);
        }

        foreach (IStoreObject item in (IEnumerable<IStoreObject>)[.. stack.Secrets, .. stack.Configs, .. stack.Networks])
        {
            Report(item);
            await TryAsync(RemoveAsync(client, item.Kind, item.Id, cancellationToken));
        }

        return errors.Count == 0
            ? changes
            : throw new SwarmException(
                SwarmErrorCode.FailedPrecondition,
                $"some objects in stack {name} were not removed: {string.Join("; ", errors)}"
            );

        void Report(IStoreObject item)
        {
            changes.Add(new StackChange(StackAction.Remove, item.Kind, item.Name, item.Id));
            progress?.Report(changes[^1]);
        }

        async Task TryAsync(Task call)
        {
            try
            {
                await call;
            }
            catch (SwarmException e)
            {
                errors.Add(e.Message);
            }
        }
    }

    private static Task RemoveAsync(SwarmClient client, ObjectKind kind, string id, CancellationToken cancellationToken) =>
        kind switch
        {
            ObjectKind.Secret => client.Secrets.RemoveAsync(id, cancellationToken),
            ObjectKind.Config => client.Configs.RemoveAsync(id, cancellationToken),
            _ => client.Networks.RemoveAsync(id, cancellationToken),
        };

    // Finds a service that is still updating and would need the object to roll back.
    private static async Task<string?> FindUpdateAsync(
        SwarmClient client,
        DeployedStack deployed,
        string id,
        CancellationToken cancellationToken
    )
    {
        foreach (Service service in deployed.Services.Where(s => Uses(s.PreviousSpec?.Task, id)))
        {
            if ((await client.Services.GetProgressAsync(service.Id, cancellationToken)).Phase != ServicePhase.Converged)
            {
                return ObjectNaming.GetName(service);
            }
        }

        return null;
    }

    private static bool Uses(TaskSpec? task, string id) =>
        task is not null
        && (
            task.Networks.Any(n => n.Target == id)
            || task.ResourceReferences.Any(r => r.ResourceId == id)
            || (task.Container?.Secrets ?? []).Any(s => s.SecretId == id)
            || (task.Container?.Configs ?? []).Any(c => c.ConfigId == id)
        );
}

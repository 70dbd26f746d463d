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
    /// Creates and updates the objects of a stack. Objects that have not changed stay as they are. This method does not wait for the tasks:
    /// use <see cref="StackDeployment.WaitAsync"/>.
    /// </summary>
    /// <param name="stack">The stack, for example from <see cref="ComposeFile.Load(string, string[])"/>.</param>
    /// <param name="options">The options. Default: all default values.</param>
    /// <param name="cancellationToken">Cancels the deployment. A part of the changes can be done already.</param>
    /// <returns>The changes and the services.</returns>
    /// <exception cref="SwarmException">
    /// NotFound: an external object does not exist, so nothing has changed. Other codes: a change failed. Correct the problem, and deploy the
    /// stack again.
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
    /// Removes the networks, secrets and configs that a stack no longer contains. <see cref="DeployStackAsync"/> with
    /// <see cref="StackDeployOptions.Prune"/> also does this. But while a service is updated, the objects that it used before stay: the service
    /// could not return to them.
    /// </summary>
    /// <param name="stack">The deployed stack.</param>
    /// <param name="progress">Receives each removed object. The method continues when <c>Report</c> returns. Default: none.</param>
    /// <param name="cancellationToken">Cancels the calls. A part of the objects can be removed already.</param>
    /// <returns>The objects that stay, with the reasons.</returns>
    /// <exception cref="SwarmException">The cluster cannot be read.</exception>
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
                remaining.Add($"{name} stays until the update of service {service} is complete: then repeat the command");
                continue;
            }

            try
            {
                await RemoveAsync(client, unused.Kind, unused.Id, cancellationToken);
                progress?.Report(unused);
            }
            catch (SwarmException e)
            {
                remaining.Add($"{name} stays: {e.Message}");
            }
        }

        return remaining;
    }

    /// <summary>Finds the objects of a stack in the cluster.</summary>
    /// <param name="name">The name of the stack.</param>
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

    /// <summary>Removes all objects of a stack: services, secrets, configs and networks. Volumes on the nodes stay.</summary>
    /// <param name="name">The name of the stack.</param>
    /// <param name="wait">The timeout to wait until all tasks have ended. Default: null, which means that the method does not wait.</param>
    /// <param name="progress">Receives each change. The method continues when <c>Report</c> returns. Default: none.</param>
    /// <param name="cancellationToken">Cancels the calls. A part of the objects can be removed already.</param>
    /// <returns>The removed objects. Empty if the cluster has no object of the stack.</returns>
    /// <exception cref="SwarmException">
    /// Some objects were not removed, for example because a service of another stack uses them. All others are removed.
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
                // The tasks of all services end at the same time.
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
                $"some objects of stack {name} were not removed: {string.Join("; ", errors)}"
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

    // Finds a service that used an object before its update. Until the new tasks run, the service can return to its previous spec.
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

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Client;
using Swarm.Core;

namespace Swarm.Compose;

/// <summary>The result of a deployment. Immutable and thread-safe.</summary>
public sealed class StackDeployment
{
    internal StackDeployment(
        IReadOnlyList<StackChange> changes,
        IReadOnlyList<ServiceHandle> services,
        IReadOnlyList<string> warnings,
        IReadOnlyList<string> remaining
    )
    {
        Changes = changes;
        Services = services;
        Warnings = warnings;
        Remaining = remaining;
    }

    /// <summary>Gets the changes, in their order.</summary>
    public IReadOnlyList<StackChange> Changes { get; }

    /// <summary>Gets all services of the stack, also those that have not changed.</summary>
    public IReadOnlyList<ServiceHandle> Services { get; }

    /// <summary>Gets the images for which no registry returned a digest, with the reasons.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>
    /// Gets the networks, secrets and configs that the stack no longer contains, but that <see cref="StackDeployOptions.Prune"/> did not remove,
    /// with the reasons. After <see cref="WaitAsync"/>, <see cref="StackExtensions.PruneStackAsync"/> can remove them.
    /// </summary>
    public IReadOnlyList<string> Remaining { get; }

    /// <summary>Waits until exactly the tasks of the current specs run.</summary>
    /// <param name="options">The timeout for all services together. Default: all default values.</param>
    /// <param name="progress"><c>Report</c> is called for each change of a service, also for several services at the same time.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>Completes when all services have converged.</returns>
    /// <exception cref="SwarmException">Some services do not converge. The message contains the reason of each service.</exception>
    public async Task WaitAsync(
        ServiceWaitOptions? options = null,
        IProgress<ServiceProgress>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        // All waits start now, so they end after the same timeout.
        Task[] waits =
        [
            .. Services.Select(service =>
            {
                ServiceWaitOptions own = options?.Copy() ?? new ServiceWaitOptions();
                own.AcceptsRollback |= IsUnchanged(service.Id);
                return service.WaitAsync(own, progress, cancellationToken);
            }),
        ];
        var errors = new List<SwarmException>();
        foreach (Task wait in waits)
        {
            try
            {
                await wait;
            }
            catch (SwarmException e)
            {
                errors.Add(e);
            }
        }

        if (errors.Count > 0)
        {
            throw new SwarmException(errors[0].Code, string.Join(". ", errors.Select(static e => e.Message).Distinct()), errors[0]);
        }
    }

    /// <summary>Gets whether the deployment has not changed a service. An earlier update of it can have failed, which says nothing now.</summary>
    /// <param name="serviceId">The id of the service.</param>
    /// <returns>True if the cluster already had the spec of the stack.</returns>
    public bool IsUnchanged(string serviceId) =>
        Changes.Any(c => c.Action == StackAction.Keep && c.Kind == ObjectKind.Service && c.Id == serviceId);
}

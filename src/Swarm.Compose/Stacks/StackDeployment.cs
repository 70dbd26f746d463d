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

    /// <summary>Gets the changes in the order they were applied.</summary>
    public IReadOnlyList<StackChange> Changes { get; }

    /// <summary>Gets all services in the stack, including unchanged ones.</summary>
    public IReadOnlyList<ServiceHandle> Services { get; }

    /// <summary>Gets warnings about gateway labels and about images whose digests could not be resolved.</summary>
    public IReadOnlyList<string> Warnings { get; }

    /// <summary>
    /// Gets the obsolete networks, secrets and configs that <see cref="StackDeployOptions.Prune"/> could not remove, with the reason for
    /// each. To remove them, call <see cref="StackExtensions.PruneStackAsync"/> after <see cref="WaitAsync"/>.
    /// </summary>
    public IReadOnlyList<string> Remaining { get; }

    /// <summary>Waits until every service's running tasks match its current spec.</summary>
    /// <param name="options">The wait options, or null for the defaults. The timeout applies to the stack as a whole.</param>
    /// <param name="progress">Receives each service's progress. <c>Report</c> may be called concurrently for different services.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>A task that completes when all services have converged.</returns>
    /// <exception cref="SwarmException">One or more services failed to converge. The message gives the reason for each.</exception>
    public async Task WaitAsync(
        ServiceWaitOptions? options = null,
        IProgress<ServiceProgress>? progress = null,
        CancellationToken cancellationToken = default
    )
    {
        // Start all waits together so that they share a deadline.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] waits = [.. Services.Select(WaitForAsync)];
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
            catch (OperationCanceledException) when (stop.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
            {
                // Another service's error explains why.
            }
        }

        if (errors.Count > 0)
        {
            throw new SwarmException(errors[0].Code, string.Join(". ", errors.Select(static e => e.Message).Distinct()), errors[0])
            {
                Reason = stop.IsCancellationRequested ? ServiceOperations.UnsupportedReason : null,
            };
        }

        async Task WaitForAsync(ServiceHandle service)
        {
            ServiceWaitOptions own = options?.Copy() ?? new ServiceWaitOptions();
            own.AllowRollback |= IsUnchanged(service.Id);
            try
            {
                await service.WaitAsync(own, progress, stop.Token);
            }
            catch (SwarmException e) when (e.Reason == ServiceOperations.UnsupportedReason)
            {
                // The services that depend on this one would wait until the timeout.
                await stop.CancelAsync();
                throw;
            }
        }
    }

    /// <summary>
    /// Determines whether this deployment left a service unchanged. If so, any failed update status belongs to an earlier update.
    /// </summary>
    /// <param name="serviceId">The service ID.</param>
    /// <returns>True if the service already matched the stack's spec.</returns>
    public bool IsUnchanged(string serviceId) =>
        Changes.Any(c => c.Action == StackAction.Keep && c.Kind == ObjectKind.Service && c.Id == serviceId);
}

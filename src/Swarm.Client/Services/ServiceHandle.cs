// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>A handle for waiting on, updating or removing a service. Immutable and thread-safe.</summary>
public sealed class ServiceHandle
{
    private readonly ServiceOperations _services;

    /// <summary>Creates a handle for an existing service.</summary>
    /// <param name="services">The client's service operations.</param>
    /// <param name="service">The service, for example from <see cref="ObjectOperations{T, TFilters}.ResolveAsync"/>.</param>
    public ServiceHandle(ServiceOperations services, Service service)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(service);
        _services = services;
        Service = service;
    }

    /// <summary>Gets the service ID, which never changes.</summary>
    public string Id => Service.Id;

    /// <summary>Gets the service spec as it was when this handle was created. Do not modify it.</summary>
    public ServiceSpec Spec => Service.Spec;

    /// <summary>Gets the service as it was when this handle was created. Do not modify it.</summary>
    public Service Service { get; }

    /// <summary>Converts a handle to its underlying service message.</summary>
    public static implicit operator Service(ServiceHandle handle) => handle.Service;

    /// <summary>Waits until the running tasks match the current spec.</summary>
    /// <param name="options">The timeout and other wait options, or null for the defaults.</param>
    /// <param name="progress">Receives each progress change. <c>Report</c> is called synchronously.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The final progress.</returns>
    /// <exception cref="SwarmException">
    /// The service failed to converge, and the message explains why. See <see cref="ServiceOperations.WaitAsync"/>.
    /// </exception>
    public Task<ServiceProgress> WaitAsync(
        ServiceWaitOptions? options = null,
        IProgress<ServiceProgress>? progress = null,
        CancellationToken cancellationToken = default
    ) => _services.WaitAsync(Id, options, progress, cancellationToken);

    /// <summary>Replaces the service spec, retrying if a concurrent update conflicts.</summary>
    /// <param name="change">
    /// A callback that builds the new spec from the current one, for example with <see cref="Swarm.Core.ServiceBuilder.From"/>. It may be
    /// called more than once.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle to the updated service. Call its <see cref="WaitAsync"/> method to wait for the rollout.</returns>
    /// <exception cref="SwarmException">The new spec is invalid, or the call failed.</exception>
    public Task<ServiceHandle> UpdateAsync(Func<ServiceSpec, ServiceSpec> change, CancellationToken cancellationToken = default) =>
        _services.UpdateAsync(Id, change, cancellationToken);

    /// <summary>
    /// Removes the service and waits for its tasks to stop. To skip the wait, use
    /// <see cref="ServiceOperations.RemoveAsync(string, CancellationToken)"/>.
    /// </summary>
    /// <param name="options">The options that specify the timeout, or null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the wait without undoing the removal.</param>
    /// <returns>A task that completes when the service's tasks have stopped.</returns>
    /// <exception cref="SwarmException">The service does not exist, a task did not stop in time, or the call failed.</exception>
    public Task RemoveAsync(ServiceWaitOptions? options = null, CancellationToken cancellationToken = default) =>
        _services.RemoveAsync(Id, options ?? new ServiceWaitOptions(), cancellationToken);
}

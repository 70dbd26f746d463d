// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Client;

/// <summary>A service of the cluster. Use it to wait for the service, and to change or remove it. Immutable and thread-safe.</summary>
public sealed class ServiceHandle
{
    private readonly ServiceOperations _services;

    /// <summary>Creates a handle for a stored service.</summary>
    /// <param name="services">The operations of the client.</param>
    /// <param name="service">The service, for example from <see cref="ObjectOperations{T, TFilters}.ResolveAsync"/>.</param>
    public ServiceHandle(ServiceOperations services, Service service)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(service);
        _services = services;
        Service = service;
    }

    /// <summary>Gets the id of the service. It never changes.</summary>
    public string Id => Service.Id;

    /// <summary>Gets the spec of the service, as stored when this handle was created. Do not change it.</summary>
    public ServiceSpec Spec => Service.Spec;

    /// <summary>Gets the service, as stored when this handle was created. Do not change it.</summary>
    public Service Service { get; }

    /// <summary>Gets the service as a message.</summary>
    public static implicit operator Service(ServiceHandle handle) => handle.Service;

    /// <summary>Waits until exactly the tasks of the current spec run.</summary>
    /// <param name="options">Sets the timeout. Default: all default values.</param>
    /// <param name="progress"><c>Report</c> is called for each change. <c>WaitAsync</c> continues when <c>Report</c> returns.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    /// <returns>The progress at the end of the wait.</returns>
    /// <exception cref="SwarmException">
    /// The service does not converge. The message contains the reason. See <see cref="ServiceOperations.WaitAsync"/>.
    /// </exception>
    public Task<ServiceProgress> WaitAsync(
        ServiceWaitOptions? options = null,
        IProgress<ServiceProgress>? progress = null,
        CancellationToken cancellationToken = default
    ) => _services.WaitAsync(Id, options, progress, cancellationToken);

    /// <summary>Replaces the spec of the service. If another client changes the service at the same time, the method retries.</summary>
    /// <param name="change">
    /// Creates the new spec from the stored spec, for example with <see cref="Swarm.Core.ServiceBuilder.From"/>. It can be called more than once.
    /// </param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>A handle with the new spec. Use its <see cref="WaitAsync"/> to wait for the end of the update.</returns>
    /// <exception cref="SwarmException">The new spec is not valid, or the call failed.</exception>
    public Task<ServiceHandle> UpdateAsync(Func<ServiceSpec, ServiceSpec> change, CancellationToken cancellationToken = default) =>
        _services.UpdateAsync(Id, change, cancellationToken);

    /// <summary>
    /// Removes the service and waits until all its tasks have ended. <see cref="ServiceOperations.RemoveAsync(string, CancellationToken)"/>
    /// does not wait.
    /// </summary>
    /// <param name="options">Sets the timeout. Default: all default values.</param>
    /// <param name="cancellationToken">Cancels the wait. The service stays removed.</param>
    /// <returns>Completes when no task of the service runs.</returns>
    /// <exception cref="SwarmException">The service does not exist, a task has not ended in time, or the call failed.</exception>
    public Task RemoveAsync(ServiceWaitOptions? options = null, CancellationToken cancellationToken = default) =>
        _services.RemoveAsync(Id, options ?? new ServiceWaitOptions(), cancellationToken);
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Core;
using Swarm.Manager;

namespace Swarm.Hosting;

/// <summary>Resolves the application's reconciler from a new scope for each call. Thread-safe.</summary>
internal sealed class ScopedReconciler<TReconciler, TSpec, TStatus>(IServiceProvider services) : IReconciler<TSpec, TStatus>
    where TReconciler : class, IReconciler<TSpec, TStatus>
    where TSpec : class
    where TStatus : class
{
    public async Task<ReconcileResult<TStatus>> ReconcileAsync(CustomResource<TSpec, TStatus> resource, CancellationToken cancellationToken)
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        return await scope.ServiceProvider.GetRequiredService<TReconciler>().ReconcileAsync(resource, cancellationToken);
    }

    public async Task FinalizeAsync(CustomResource<TSpec, TStatus> resource, CancellationToken cancellationToken)
    {
        await using AsyncServiceScope scope = services.CreateAsyncScope();
        await scope.ServiceProvider.GetRequiredService<TReconciler>().FinalizeAsync(resource, cancellationToken);
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Hosting;

/// <summary>
/// Everything that one feature adds to a host: its start, its stop and its health. A feature registers itself as a singleton of this type.
/// <see cref="SwarmNodeHostedService"/> calls the methods in the order in which they are declared here. Thread-safe.
/// </summary>
internal abstract class HostFeature
{
    /// <summary>Gets what is wrong now, for the health check. It must not block.</summary>
    public virtual IEnumerable<FeatureProblem> Problems => [];

    /// <summary>Finds the mistakes that end the start of the host, before the node starts.</summary>
    public virtual void Validate() { }

    /// <summary>Runs when the node belongs to its cluster. The first call of the application can cause this before the start of the host.</summary>
    public virtual Task OnNodeStartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs in the start of the host, before its later services. In a web application, the node can still wait for other machines.</summary>
    public virtual Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs when the node and all services of the host have started.</summary>
    public virtual Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Finds why a new host is not ready for a rollout to continue. Null if it is.</summary>
    public virtual string? FindStartProblem() => null;

    /// <summary>Runs after each later start of the manager part, in the node's mailbox.</summary>
    public virtual void OnPromoted() { }

    /// <summary>Runs once, as soon as the host begins to stop.</summary>
    public virtual void BeginStop() { }

    /// <summary>Ends the work that needs the other services of the application, before the first of them stops.</summary>
    public virtual Task DrainAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs after the last service has stopped, while the node still runs. It runs again with a cancelled token at the disposal.</summary>
    public virtual Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Logging;

namespace Swarm.Hosting;

/// <summary>
/// Code that starts and stops with a node of any role, and contributes to its health. Register it with <c>AddHostFeature</c>, and inject
/// <see cref="HostFeatureContext"/> to reach the node.
/// </summary>
/// <remarks>
/// Members are called from any thread. The shutdown methods run even if the node never started. If one throws, shutdown continues, and the
/// host's <c>StopAsync</c> rethrows the exception once the node has stopped.
/// </remarks>
public abstract class HostFeature
{
    private int _hasLoggedCheckFailure;

    /// <summary>Gets one line per problem that degrades this host's health. Must not block. An exception counts as a problem.</summary>
    public virtual IEnumerable<string> Problems => [];

    /// <summary>Gets lines that the health check shows without changing its status. Must not block.</summary>
    public virtual IEnumerable<string> Notices => [];

    /// <summary>
    /// Gets what this feature stores in the cluster and cannot recreate, such as "jobs", or null if there is nothing. A published single
    /// host with such a feature fails to start in a container without a volume.
    /// </summary>
    public virtual string? DurableState => null;

    /// <summary>Gets the problems that make this host unhealthy, so that it receives no traffic.</summary>
    internal virtual IEnumerable<string> Failures => [];

    /// <summary>Runs once the node has started, which can be before the host starts. An exception fails the host's startup.</summary>
    public virtual Task OnNodeStartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Returns the reason a starting host is not yet ready, or null if it is ready. Must not block. An exception counts as not ready.
    /// </summary>
    public virtual string? FindStartProblem() => null;

    /// <summary>Runs once, as soon as shutdown begins. Stop accepting new work here.</summary>
    public virtual void BeginStop() { }

    /// <summary>Finishes work that needs the application's hosted services, before the first of them stops.</summary>
    /// <param name="cancellationToken">Canceled when the shutdown timeout expires. Honor it: the node waits for this method.</param>
    public virtual Task DrainAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs after the last hosted service has stopped, while the node is still running. Must be idempotent.</summary>
    /// <param name="cancellationToken">As for <see cref="DrainAsync"/>. Disposing the host calls this again with a canceled token.</param>
    public virtual Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Checks the configuration before the node starts. An exception fails the host's startup.</summary>
    internal virtual void Validate() { }

    /// <summary>Runs before later hosted services start. In a web application, the node may still be waiting for other machines.</summary>
    internal virtual Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs when the node and all hosted services have started.</summary>
    internal virtual Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>Runs on the node's mailbox whenever its manager starts after initial startup, such as on promotion.</summary>
    internal virtual void OnPromoted() { }

    internal IReadOnlyList<FeatureProblem> CheckHealth(ILogger logger)
    {
        try
        {
            return
            [
                .. Failures.Select(static text => new FeatureProblem(text, IsFailure: true)),
                .. Problems.Select(static text => new FeatureProblem(text)),
                .. Notices.Select(FeatureProblem.Notice),
            ];
        }
        catch (Exception e)
        {
            return [new FeatureProblem(ReportFailedCheck(logger, "the health check", e))];
        }
    }

    internal string? CheckReadiness(ILogger logger)
    {
        try
        {
            return FindStartProblem();
        }
        catch (Exception e)
        {
            return ReportFailedCheck(logger, "the readiness check", e);
        }
    }

    private string ReportFailedCheck(ILogger logger, string check, Exception error)
    {
        // Checks are polled, so logging every failure would flood the log.
        if (Interlocked.Exchange(ref _hasLoggedCheckFailure, 1) == 0)
        {
            HostingLog.HostFeatureFailed(logger, GetType().Name, check, error);
        }

        return $"host feature {GetType().Name} threw {error.GetType().Name} during {check}";
    }
}

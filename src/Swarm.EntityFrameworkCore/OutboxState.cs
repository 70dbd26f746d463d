// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.EntityFrameworkCore;

/// <summary>The outbox of one type of context, and what its relay on this host has found. Thread-safe.</summary>
internal sealed class OutboxState(Type context, TimeSpan pollInterval) : IHealthCheck
{
    private volatile string? _problem;

    public Type Context => context;

    public TimeSpan PollInterval => pollInterval;

    /// <summary>Gets or sets why jobs do not leave the outbox. Null if all is well, or if another host has the relay.</summary>
    public string? Problem
    {
        get => _problem;
        set => _problem = value;
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(Problem is { } problem ? HealthCheckResult.Degraded(problem) : HealthCheckResult.Healthy());
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Swarm.EntityFrameworkCore;

/// <summary>The problems that this host's relay has found in the outboxes of one context type. Thread-safe.</summary>
internal sealed class OutboxState(Type contextType) : IHealthCheck
{
    private readonly SortedDictionary<string, string> _problems = new(StringComparer.Ordinal);

    public Type Context => contextType;

    /// <summary>Gets the reason jobs are stuck, or null if none are or the relay is running on another host.</summary>
    public string? Problem
    {
        get
        {
            lock (_problems)
            {
                string? first = _problems.Values.FirstOrDefault();
                return _problems.Count > 1 ? $"{first} (and {_problems.Count - 1} more, see the log)" : first;
            }
        }
    }

    /// <summary>Sets or clears an outbox's problem and returns whether it changed.</summary>
    public bool SetProblem(string outbox, string? problem)
    {
        lock (_problems)
        {
            _problems.Remove(outbox, out string? previous);
            if (problem is not null)
            {
                _problems.Add(outbox, problem);
            }

            return problem != previous;
        }
    }

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default) =>
        Task.FromResult(Problem is { } problem ? HealthCheckResult.Degraded(problem) : HealthCheckResult.Healthy());
}

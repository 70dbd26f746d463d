// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;

namespace Swarm.Hosting;

/// <summary>
/// Runs the leader-only work of the application while this node holds the leases. It starts after the node and stops before the node.
/// </summary>
#pragma warning disable CA1001 // StopAsync disposes the runner.
internal sealed class LeaseHostedService(
    SwarmNode node,
    IOptions<SwarmNodeOptions> options,
    IEnumerable<LeaderOnlyWork> work,
    IServiceScopeFactory scopes,
    IMailboxFactory mailboxes,
    IIdGenerator ids,
    ILogger<SwarmNode> logger
) : IHostedService
#pragma warning restore CA1001
{
    private readonly Dictionary<string, LeaderOnlyWork> _work = work.ToDictionary(static w => w.Name, StringComparer.Ordinal);
    private LeaseRunner? _runner;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        string[] names = [.. _work.Keys.Order(StringComparer.Ordinal)];
        var times = new LeaseTimes(options.Value.LeaseDuration);
        _runner = new LeaseRunner(names, node.ConnectToManagerAsync, RunAsync, mailboxes, ids.NewId(), logger, times);
        _runner.Start();
        return Task.CompletedTask;
    }

    public async Task StopAsync(CancellationToken cancellationToken)
    {
        if (_runner is { } runner)
        {
            await runner.StopAsync(cancellationToken);
            await runner.DisposeAsync();
        }
    }

    private async Task RunAsync(LeaderTerm term, CancellationToken stop)
    {
        await using AsyncServiceScope scope = scopes.CreateAsyncScope();
        scope.ServiceProvider.GetRequiredService<ScopeValue<LeaderTerm>>().Value = term;
        await _work[term.Name].RunAsync(scope.ServiceProvider, stop);
    }
}

/// <summary>Work that the application added with <c>AddLeaderOnly</c>.</summary>
/// <param name="Name">The name of the work, which is also the name of its lease.</param>
/// <param name="RunAsync">Creates the work with the services of a scope, and runs it until it ends or until the token is cancelled.</param>
internal sealed record LeaderOnlyWork(string Name, Func<IServiceProvider, CancellationToken, Task> RunAsync);

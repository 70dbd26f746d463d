// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Hosting.Internal;
using Swarm.Manager.Internal;

namespace Swarm.Hosting;

/// <summary>Jobs, keys, leader-only work and locks: starts and stops the <see cref="ClaimRunner"/> with the host.</summary>
internal sealed class ClaimHostFeature(SwarmNode node, ClaimRunner runner) : HostFeature
{
    private volatile IReadOnlyList<string>? _stoppedProcesses;

    public override IEnumerable<FeatureProblem> Problems => OwnProblems.Concat(runner.Quarantines.Select(FeatureProblem.Notice));

    // A cluster that has stopped for another one gives no leases, and the node says why.
    private IEnumerable<FeatureProblem> OwnProblems =>
        runner.Problem is { Length: > 0 } problem && node.Context.State.OtherCluster is not { Wins: true } ? [new(problem)] : [];

    private INodeIdentityStore Identity => node.Context.Dependencies.Identity;

    public static ClaimRunner CreateRunner(IServiceProvider services)
    {
        ClaimWork[] work = [.. services.GetServices<ClaimWork>().Where(static w => w.IsOffered)];
        SwarmNode node = services.GetRequiredService<SwarmNode>();
        SwarmNodeOptions options = node.Context.Configured;
        return new ClaimRunner(
            work,
            new ClaimConnection(failures => node.Life.Router.Connect(failures, isVital: true), node.Life.Router.IsOutdated)
            {
                ConnectToAlternatives = node.Life.Router.ConnectToAlternatives,
            },
            services.GetRequiredService<IMailboxFactory>(),
            services.GetRequiredService<IIdGenerator>().NewId(),
            new LeaseTimes(options.Leases.Duration) { LongDuration = options.Leases.LongJobDuration },
            services.GetRequiredService<DeferredLoggerFactory>().CreateLogger<SwarmNode>(),
            StopTimes.Of(services)
        )
        {
            MinFencingToken = options.Recovery.MinFencingToken,
            WaitsForRestore = options.Recovery.WaitsForRestore,
            Load = node.Life.Load,
            HostStarted = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted,
            StartNode = () => services.GetRequiredService<SwarmNodeHostedService>().StartNodeOnce(),
            StartTimeout = options.StartTimeout,
            IsClusterFragile = () =>
                node.Context.IsEphemeral
                && node.Status is { ExpectedManagers: > 1 } status
                && status.Managers.Count - status.MissingManagers.Count < status.ExpectedManagers,
            IsAlone = leaseId => node.Manager?.FindFeature<ClaimFeature>()?.IsLeaseOfOnlyNode(leaseId) == true,
            FindWebEndpoint = new OwnWebServer(services, options.Addresses.HttpPort).Find,
        };
    }

    public override Task OnNodeStartedAsync(CancellationToken cancellationToken)
    {
        _stoppedProcesses = [.. Identity.LoadStoppedProcesses().TakeLast(ClaimLimits.MaxStoppedProcesses)];
        runner.Start(_stoppedProcesses);
        return Task.CompletedTask;
    }

    public override string? FindStartProblem() => runner.HasLease ? null : "this host has no lease yet";

    public override void BeginStop()
    {
        runner.BeginStop();
        if (runner.CountsCrashes && _stoppedProcesses is { } earlier)
        {
            SaveStop([.. earlier.TakeLast(ClaimLimits.MaxStoppedProcesses - 1), runner.ProcessId]);
        }
    }

    public override Task DrainAsync(CancellationToken cancellationToken) => runner.DrainAsync(cancellationToken);

    public override Task StopAsync(CancellationToken cancellationToken) => runner.StopAsync(cancellationToken);

    // Without a quorum, no leader learns that this is no crash. The next process then tells it.
    private void SaveStop(string[] processes)
    {
        try
        {
            Identity.SaveStoppedProcesses(processes);
        }
        catch (SwarmException e)
        {
            HostingLog.StopNotSaved(node.Context.Logger, e.Message);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Swarm.Core;
using Swarm.Hosting;

namespace Swarm.Jobs;

/// <summary>Ties the <see cref="ClaimRunner"/>, which runs jobs, keys, leader-only work and locks, to the host's lifetime.</summary>
internal sealed class ClaimHostFeature(HostFeatureContext host, ClaimRunner runner, IEnumerable<ClaimWork> registered) : HostFeature
{
    private const string StateName = "jobs-stopped";

    private volatile IReadOnlyList<string>? _stoppedProcesses;

    // A superseded cluster grants no leases, and the node already reports that. A reserved worker is not meant to have one.
    public override IEnumerable<string> Problems =>
        runner.Problem is { Length: > 0 } problem && !host.IsClusterSuperseded && !host.IsReservedWorker ? [problem] : [];

    public override IEnumerable<string> Notices => runner.Quarantines;

    // Locks and leader-only work store nothing that outlives their holder, and their fencing tokens follow the clock.
    public override string? DurableState =>
        registered.Any(static work => ClaimIds.GetKind(work.Offer.Work) is WorkKind.Job or WorkKind.Keyed)
            ? "jobs, schedules and keys"
            : null;

    public static ClaimRunner CreateRunner(IServiceProvider services)
    {
        ClaimWork[] work = [.. ClaimRegistration.GetAllWork(services).Where(static w => w.IsOffered)];
        HostFeatureContext context = services.GetRequiredService<HostFeatureContext>();
        SwarmNodeOptions options = services.GetRequiredService<IOptions<SwarmNodeOptions>>().Value;
        LeaseOptions leases = services.GetRequiredService<IOptions<LeaseOptions>>().Value;
        return new ClaimRunner(
            work,
            new ClaimConnection(context.Connect, context.IsOutdated) { ConnectToAlternatives = context.ConnectToAlternatives },
            services.GetRequiredService<IMailboxFactory>(),
            services.GetRequiredService<IIdGenerator>().NewId(),
            new LeaseTimes(leases.Duration) { LongDuration = leases.LongJobDuration },
            context.Loggers.CreateLogger<SwarmNode>(),
            new WorkDeadlines(context.ShutdownTimeout, context.DrainTimeout)
        )
        {
            MaxStorageBytes = leases.GetStorageBytes(context.CpuLimit),
            MinFencingToken = leases.MinFencingToken,
            WaitForRestore = options.Recovery.WaitForRestore,
            Host = context,
            HostStarted = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted,
            StartNode = context.EnsureNodeStartedAsync,
            StartTimeout = options.StartTimeout,
            IsClusterFragile = () => context.IsClusterFragile,
            IsAlone = leaseId => context.FindManagerFeature<JobsFeature>()?.IsSingleNodeLease(leaseId) == true,
            FindWebEndpoint = new LocalWebServer(services, options.Addresses.HttpPort).Find,
        };
    }

    public override Task OnNodeStartedAsync(CancellationToken cancellationToken)
    {
        _stoppedProcesses = [.. host.LoadState(StateName).TakeLast(ClaimLimits.MaxStoppedProcesses)];
        runner.Start(_stoppedProcesses);
        return Task.CompletedTask;
    }

    public override string? FindStartProblem() => runner.HasLease || host.IsReservedWorker ? null : runner.DescribeMissingLease();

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

    // Without a quorum, there is no leader to notify of a clean shutdown. Save it so that the next process can report it wasn't a crash.
    private void SaveStop(string[] processes)
    {
        try
        {
            host.SaveState(StateName, processes);
        }
        catch (SwarmException e)
        {
            ClaimLog.ShutdownNotRecorded(runner.Logger, e.Message);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.Text.RegularExpressions;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Tests.Claims;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Manager.Internal;
using Swarm.Runtime;
using Swarm.Store;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Rollouts;

/// <summary>
/// Runs <see cref="SimulatedShop"/> on a <see cref="SimulatedPlatform"/>, and checks that the cluster survives anything the platform does,
/// as long as a majority stays alive until each handover completes. Otherwise, the health check must give advice that works. Without
/// faults, nothing waits for an election or a lease.
/// </summary>
internal sealed class RolloutRules
{
    private const int Managers = 3;
    private const int Replicas = 2;

    private static readonly TimeSpan StepInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(12);

    // Less than an election or a lease.
    private static readonly TimeSpan MaxHandoverGap = TimeSpan.FromSeconds(2.5);

    // An operator steps in if the cluster has had no leader for this long while the platform is healthy.
    private static readonly TimeSpan LeaderlessTimeout = TimeSpan.FromSeconds(45);

    private readonly List<(SimulatedHost Host, int Version)> _workers = [];
    private readonly List<(SimulatedHost Host, long Token)> _leaders = [];
    private string _clusterId = "";
    private IReadOnlyList<ulong> _voters = [];
    private ulong _term;
    private DateTimeOffset _lastFault;
    private bool _wasAtRisk;

    // True as long as there has been no fault, and a ready pod has always been available to take the work.
    private bool _isPlanned = true;
    private bool _hadReadyPod;

    public RolloutRules(ulong seed, bool keepsLogs = true)
    {
        Platform = new SimulatedPlatform(seed, keepsLogs) { Application = AddApplication };
        Shop = new SimulatedShop(Loop) { IsInService = host => Platform.Pods.Exists(pod => pod.Host == host && pod.IsReady) };
        Broadcast = new SimulatedBroadcast(Loop, () => Shop.IsOpen);
    }

    public SimulatedPlatform Platform { get; }

    public SimulationLoop Loop => Platform.Loop;

    public SimulatedShop Shop { get; }

    public SimulatedBroadcast Broadcast { get; }

    /// <summary>Gets whether the nodes of killed pods must eventually be removed, which takes more than a minute.</summary>
    public bool WaitsForRemovals { get; init; } = true;

    /// <summary>Gets whether the cluster lost quorum and had to be recovered.</summary>
    public bool WasRecovered { get; private set; }

    public SimulatedPod? Leader => Platform.FindLeader();

    /// <summary>Gets the voting pods, according to the last leader.</summary>
    public SimulatedPod[] Voters =>
        [.. Platform.Pods.Where(pod => pod.Runs && _voters.Contains(pod.Node.Lifecycle.Consensus?.RaftId ?? 0))];

    public StoreView State => Leader!.Node.Manager!.Writer.Committed;

    /// <summary>Records an unplanned event.</summary>
    public void OnFault()
    {
        _lastFault = Loop.Now;
        _isPlanned = false;
    }

    /// <summary>Advances time, and checks the invariants that must always hold.</summary>
    public void RunFor(TimeSpan time)
    {
        for (TimeSpan left = time; left > TimeSpan.Zero; left -= StepInterval)
        {
            Platform.Reconcile();
            Loop.RunFor(left < StepInterval ? left : StepInterval);
            Observe();
        }
    }

    /// <summary>Runs until a condition is true, and returns the elapsed simulated time.</summary>
    public TimeSpan Until(Func<bool> condition, string what)
    {
        DateTimeOffset start = Loop.Now;
        while (!condition())
        {
            Require(Loop.Now - start < Limit, $"timed out waiting until {what}");
            RunFor(StepInterval);
        }

        return Loop.Now - start;
    }

    /// <summary>Clears all faults, and waits until all invariants hold.</summary>
    /// <exception cref="InvariantViolationException">An invariant is not restored in time.</exception>
    public void Settle()
    {
        Platform.Note("- all faults end");
        Platform.StopFaults();
        Shop.Close();
        DateTimeOffset start = Loop.Now;
        DateTimeOffset led = start;
        while (FindProblem() is { } problem)
        {
            Require(Loop.Now - start < Limit, problem);
            RunFor(StepInterval);

            // A pause can outlast the other faults, and the host then needs time to find out what happened.
            bool isPaused = Platform.Pods.Exists(static pod => pod is { Runs: true, Works: false });
            led = Leader is null && !isPaused ? led : Loop.Now;
            if (Loop.Now - led > LeaderlessTimeout)
            {
                Recover();
                led = Loop.Now;
            }
        }

        Platform.Note($"- settled after {(Loop.Now - start).TotalSeconds:0} s");
        _wasAtRisk = false;
        Require(!_isPlanned || Broadcast.FirstGap is null, $"without a fault, {Broadcast.FirstGap}");
        Require(
            !_isPlanned || (Shop.LongestGap < MaxHandoverGap && Shop.FailedCalls == 0 && Platform.Overdue == 0),
            $"without a fault, a key had no owner for {Shop.LongestGap}, {Shop.FailedCalls} calls failed, and {Platform.Overdue} pods did not stop"
        );
    }

    private static void Require(bool holds, string problem)
    {
        if (!holds)
        {
            throw new InvariantViolationException(problem);
        }
    }

    private void AddApplication(ISwarmBuilder node, SimulatedPod pod)
    {
        node.Services.AddSingleton(new Place(this, pod.Host, pod.Template.Version));
        node.AddLeaderOnly<LeaderWork>("leader").AddReplicated<Worker>("web", Replicas, version: $"{pod.Template.Version}.0.0");
        Shop.AddTo(node);
        Broadcast.AddTo(node);
    }

    private void Observe()
    {
        // A paused manager may still believe that it is the leader.
        if (Leader is { } leader && leader.Node.Manager!.Writer.LeadingTerm >= _term)
        {
            _term = leader.Node.Manager.Writer.LeadingTerm;
            _voters = leader.Node.Lifecycle.Consensus!.Node.Members.Voters;
        }

        foreach (SimulatedPod pod in Platform.Pods.Where(static pod => pod.Runs))
        {
            if (pod.Started.IsFaulted && !pod.IsDeleted)
            {
                throw new InvariantViolationException($"{pod.Name} failed to start: {pod.Started.Exception}");
            }

            SwarmNodeStatus status = pod.Node.Status;
            Require(status.UnhandledError.Length == 0, status.UnhandledError);
            _clusterId = _clusterId.Length == 0 ? status.ClusterId : _clusterId;
            if (status.ClusterId.Length > 0 && status.ClusterId != _clusterId)
            {
                OnOtherCluster(pod, status.ClusterId);
            }

            _lastFault = pod.Works ? _lastFault : Loop.Now;
        }

        _lastFault = Platform.Network.Options.LossProbability > 0 ? Loop.Now : _lastFault;
        SimulatedPod[] voters = Voters;
        bool isHidden = !voters.Any(voter => Platform.Resolve().Contains(voter.Address));
        if (isHidden || Loop.Now - _lastFault < Platform.Grace)
        {
            _wasAtRisk |= 2 * voters.Count(static pod => pod is { Works: true, IsDeleted: false }) <= _voters.Count;
        }

        // Hosts with volumes keep their votes, so they must not stop together.
        _isPlanned &= !Platform.HasVolumes || !_hadReadyPod || 2 * voters.Count(static pod => pod.IsReady || pod.IsDeleted) > _voters.Count;
        bool hasReadyPod = Platform.Pods.Exists(static pod => pod.IsReady);
        _isPlanned &= hasReadyPod || !_hadReadyPod;
        _hadReadyPod |= hasReadyPod;
        Require(WasRecovered || Shop.Violation is null, Shop.Violation!);
        Require(Broadcast.Violation is null, Broadcast.Violation!);
    }

    // A new cluster is acceptable only if the new hosts could not have found any remnant of the old one.
    private void OnOtherCluster(SimulatedPod pod, string clusterId)
    {
        bool hasSurvivor = Platform.Pods.Exists(other => other.Runs && other.Node.Status.ClusterId == _clusterId);
        Require(_wasAtRisk && !hasSurvivor && !Platform.HasVolumes, $"{pod.Name} belongs to a second cluster");
        Platform.Note("- a new cluster replaces the lost one");
        WasRecovered = true;
        _clusterId = clusterId;
        _term = 0;
        _voters = [];
    }

    // Follows the health checks' advice.
    private void Recover()
    {
        Require(_wasAtRisk, "the cluster lost its leader even though a majority survived every handover");
        SimulatedPod[] pods = [.. Platform.Active.Where(static pod => pod.Runs)];
        SimulatedPod? survivor = pods.FirstOrDefault(static pod =>
            pod.Health.Description?.Contains("cluster recover", StringComparison.Ordinal) == true && pod.Node.Manager is not null
        );
        WasRecovered = true;
        _term = 0;
        if (survivor is not null)
        {
            Platform.Note($"- an operator recovers the cluster on {survivor.Name}");
            _ = survivor.Host.Create("operator").RunAsync(() => survivor.Node.ForceNewClusterAsync());
            return;
        }

        // New hosts that lose the host that was creating the cluster reach agreement again on their own.
        if (pods.Any(static pod => Regex.IsMatch(pod.Health.Description ?? "", "(is creating|will create) the cluster")))
        {
            return;
        }

        foreach (SimulatedPod pod in pods)
        {
            string advice = pod.Health.Description ?? "";
            bool explains =
                advice.Contains(PeerMembership.AllManagersLostAdvice, StringComparison.Ordinal)
                || advice.Contains("a new cluster needs", StringComparison.Ordinal);
            Require(pod.Health.Status == HealthStatus.Unhealthy && explains, $"all managers are lost, but {pod.Name} reports: {advice}");
        }

        Platform.Note("- an operator starts all hosts again");
        Platform.Replicas = Math.Max(Platform.Replicas, Managers);
        Array.ForEach(pods, Platform.Delete);
    }

    private string? FindProblem()
    {
        if (Leader?.Node.Manager is not { } leader)
        {
            return "there is no leader";
        }

        if (!Platform.IsRolledOut)
        {
            return $"the rollout has not completed: {string.Join("; ", Platform.Pods.Select(static pod => $"{pod.Name} {(pod.Probe.IsCompleted ? pod.Probe.Result : "?")}"))}";
        }

        return FindWrongNodes(leader) ?? FindWrongWork(leader.Writer.Committed) ?? Broadcast.FindProblem();
    }

    private string? FindWrongNodes(SwarmManager leader)
    {
        List<SimulatedPod> pods = Platform.Pods;
        Node[] nodes = [.. leader.Writer.Committed.All<Node>()];
        if (
            pods.Find(pod => !nodes.Any(node => node.Id == pod.Node.NodeId && node.Status?.State == NodeStatus.Types.State.Ready)) is
            { } missing
        )
        {
            return $"{missing.Name} is not a ready node";
        }

        // A host with a volume may return, so its node is kept for a day. A node that never had a session is kept for a few minutes.
        if (WaitsForRemovals && !Platform.HasVolumes && nodes.Count(static node => node.Description is not null) > pods.Count)
        {
            return $"old pods are still nodes: {string.Join("; ", nodes.Select(static n => $"{n.Description?.Hostname} {n.Role} {n.Status}"))}";
        }

        if (Voters.Length < _voters.Count || _voters.Count < HandoverRules.GetTarget(Managers, pods.Count))
        {
            return $"{Voters.Length} of the managers are running: {string.Join(", ", leader.ManagerStatuses.Members)}";
        }

        return pods.Count >= Managers && pods.Find(static pod => pod.Health.Status != HealthStatus.Healthy) is { } unhealthy
            ? $"{unhealthy.Name} is not healthy: {unhealthy.Health.Description}"
            : null;
    }

    private string? FindWrongWork(StoreView state)
    {
        _workers.RemoveAll(static worker => worker.Host.Crashed);
        if (_workers.Count != Replicas || _workers.Exists(worker => worker.Version != Platform.Template.Version))
        {
            // With volumes, a stopped host with the newer version may return, so its work is not rolled back until that node is removed.
            string? stored = state.GetByName<Service>("web")?.Spec.Annotations.Labels[ServiceDeclaration.Label].Split(' ')[0];
            bool isRolledBack =
                Platform.HasVolumes
                && stored?[0] > '0' + Platform.Template.Version
                && state
                    .All<Node>()
                    .Any(n => n.Description?.Engine?.Labels.GetValueOrDefault($"{ApplicationLabels.ServicePrefix}web") == stored);
            if (!isRolledBack)
            {
                return $"{_workers.Count} replicas are running: {string.Join("; ", state.All<ClusterTask>().Where(static t => t.DesiredState <= TaskState.Running).Select(static t => t.Status))}";
            }
        }

        if (_leaders.Count(static work => !work.Host.Crashed) != 1)
        {
            return "the leader-only work is not running on exactly one host";
        }

        // A recovery can lose the most recent changes.
        return WasRecovered ? null : Shop.FindProblem(state);
    }

    private sealed record Place(RolloutRules World, SimulatedHost Host, int Version);

    private sealed class Worker(Place place) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            place.World._workers.Add((place.Host, place.Version));
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            place.World._workers.Remove((place.Host, place.Version));
            return Task.CompletedTask;
        }
    }

    private sealed class LeaderWork(Place place, LeaderContext term) : IHostedService
    {
        public Task StartAsync(CancellationToken cancellationToken)
        {
            place.World._leaders.Add((place.Host, term.FencingToken));
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken)
        {
            place.World._leaders.Remove((place.Host, term.FencingToken));
            return Task.CompletedTask;
        }
    }
}

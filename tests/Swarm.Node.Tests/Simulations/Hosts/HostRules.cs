// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Api.Objects;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Store;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>The invariants of <see cref="SimulatedHosts"/>: those that always hold, and those that hold once the faults are over.</summary>
/// <param name="managers">The number of managers that the cluster must have.</param>
internal sealed class HostRules(SimulatedHosts hosts, int managers)
{
    // Covers an election, the new leader's check, and a worker heartbeat with its timeout.
    private static readonly TimeSpan DetectionTime = TimeSpan.FromSeconds(40);

    // Let's Encrypt issues at most five certificates per week for the same name.
    private const int MaxCertificates = 5;

    private readonly ScheduleRules _service = new(run => hosts.Application.CompletedRuns.Contains(run.Run));
    private readonly ScheduleRules _queue = new(run => hosts.Application.CompletedTimes.Contains(run.Times.First.ToDateTimeOffset()));
    private readonly Dictionary<ulong, DateTimeOffset> _lastWorked = [];
    private IReadOnlyList<ulong> _voters = [];

    private ulong _term;
    private DateTimeOffset? _fewVotersSince;
    private StoreView? _observed;

    private DateTimeOffset Now => hosts.Loop.Now;

    /// <summary>Checks the invariants that must always hold.</summary>
    /// <exception cref="InvariantViolationException">An invariant is violated.</exception>
    public void Observe()
    {
        ObserveManagers();
        string? problem = FindFailedStart()
            ?? FindWrongHealthStatus()
            ?? FindPromotedNonVoter()
            ?? FindDuplicateToken()
            ?? ObserveSchedule()
            ?? FindStorageViolation()
            ?? FindMemoryShortage()
            ?? hosts.Shop.Violation
            ?? hosts.Sharing.Violation;
        if (problem is not null)
        {
            throw new InvariantViolationException(problem);
        }
    }

    /// <summary>Finds an invariant that does not hold yet, even though the faults are over.</summary>
    /// <param name="faultsEnded">If set, an occurrence after this time must have run.</param>
    public string? FindProblem(DateTimeOffset? faultsEnded)
    {
        if (
            hosts.Machines.FirstOrDefault(static m => !m.Responds || !m.Started.IsCompleted || m.Health.Status != HealthStatus.Healthy) is
            { } unhealthy
        )
        {
            return $"{unhealthy.Name} is not healthy: {unhealthy.Health.Description}";
        }

        if (hosts.FindLeader()?.Node.Manager is not { } leader)
        {
            return "there is no leader";
        }

        StoreView state = leader.Writer.Committed;
        return FindWrongNodes(leader)
            ?? FindWrongTasks(state)
            ?? hosts.Shop.FindProblem(state)
            ?? hosts.Sharing.FindProblem(state)
            ?? FindWrongCertificate(state)
            ?? (faultsEnded is { } end ? _service.FindLostRun(end, Now) ?? _queue.FindLostRun(end, Now) : null)
            ?? FindDivergedState(state);
    }

    private static bool AreEqual<T>(StoreView a, StoreView b)
        where T : class, IStoreObject => a.All<T>().SequenceEqual(b.All<T>());

    private string? FindFailedStart() =>
        hosts.Machines.FirstOrDefault(static m => m.Started.IsFaulted || m.Started.IsCanceled) is { } failed
            ? $"{failed.Name} failed to start: {failed.Started.Exception}"
            : null;

    private string? FindPromotedNonVoter() =>
        hosts.NonVoter is { IsOff: false } machine
        && hosts.FindLeader()?.Node.Manager!.Writer.Committed is { } state
        && state.All<Node>().Any(node => node.Description?.Hostname == machine.Name && node.Spec.DesiredRole == NodeRole.Manager)
            ? $"{machine.Name} was promoted, although it cannot vote"
            : null;

    private string? FindMemoryShortage() =>
        hosts.Machines.FirstOrDefault(static m =>
            !m.IsOff
            && m.Node.Manager?.Writer.Committed is { } state
            && ClaimRecords.GetCounters(state) is var used
            && !ClaimSpace.CanHold(new MemoryBudget(m.MemoryLimit), used.JobBytes + used.OtherBytes)
        )
            is { } small
            ? $"the claims exceed the memory budget of {small.Name}"
            : null;

    // The leader removes an ephemeral node after a short silence, and then detaches its cluster volumes.
    private string? FindStorageViolation() => hosts is { HasVolumes: true, Storage.Violations: [var first, ..] } ? first : null;

    private string? FindDuplicateToken() =>
        hosts.Application.Terms.Distinct().Count() < hosts.Application.Terms.Count
            ? $"two instances of leader-only work had the same fencing token: {string.Join(", ", hosts.Application.Terms)}"
            : null;

    /// <summary>
    /// Records which managers vote and which are working. Between two checks, a process can start, replace a voter and exit.
    /// </summary>
    public void ObserveManagers()
    {
        // A paused manager may still believe that it is the leader.
        if (hosts.FindLeader() is { } leader && leader.Node.Manager!.Writer.LeadingTerm >= _term)
        {
            _term = leader.Node.Manager.Writer.LeadingTerm;
            _voters = leader.Node.Lifecycle.Consensus!.Node.Members.Voters;
            hosts.Shop.RecordHolders(leader.Node.Manager.Writer.Committed);
        }

        foreach (HostMachine machine in hosts.Machines)
        {
            if (machine.Responds && !machine.IsIsolated && machine.Node.Lifecycle.Consensus is { } member)
            {
                _lastWorked[member.RaftId] = Now;
            }
        }
    }

    private string? FindWrongHealthStatus()
    {
        int working = _voters.Count(id => Now - _lastWorked.GetValueOrDefault(id, Now) <= DetectionTime);
        _fewVotersSince = _voters.Count < 3 ? _fewVotersSince ?? Now : null;
        bool lacksSpare = _voters.Count < 3 ? Now - _fewVotersSince > DetectionTime : working - 1 <= _voters.Count / 2;
        return lacksSpare && FindHealthy() is { } wrong
            ? $"{wrong.Name} reports Healthy, but only {working} of {_voters.Count} managers are working"
            : null;
    }

    private HostMachine? FindHealthy() =>
        hosts.Machines.FirstOrDefault(m => !m.IsOff && Now - m.Host.PausedUntil > DetectionTime && m.Health.Status == HealthStatus.Healthy);

    private string? ObserveSchedule()
    {
        if (hosts.FindLeader()?.Node.Manager!.Writer.Committed is not { } state || state == _observed)
        {
            return null;
        }

        _observed = state;
        string serviceId = state.GetByName<Service>(SimulatedApplication.Job)?.Id ?? "";
        return _service.Observe(
            ManagerRecords.ReadSchedule(state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.ScheduleKind, serviceId)))
        ) ?? _queue.Observe(ClaimRecords.FindSchedule(state, "invoices")?.Status ?? new ScheduleStatus());
    }

    private string? FindWrongNodes(SwarmManager leader)
    {
        if (hosts.Machines.DistinctBy(static m => m.Node.NodeId).Count() < hosts.Machines.Count)
        {
            return "two machines have the same node ID";
        }

        foreach (HostMachine machine in hosts.Machines)
        {
            // Without the label, other nodes use the source address of its session.
            string? advertised = machine == hosts.NonVoter ? null : machine.Address.ToString();
            Node? stored = leader.Writer.Committed.Get<Node>(machine.Node.NodeId);
            if (
                stored?.Status?.State != NodeStatus.Types.State.Ready
                || stored.Description?.Engine.Labels.GetValueOrDefault(ReportedAddress.AdvertisedLabel) != advertised
            )
            {
                return $"{machine.Name} is not a ready node with the address {machine.Address}: {stored}";
            }
        }

        string[] leased =
        [
            .. ClaimRecords
                .GetAllLeases(leader.Writer.Committed)
                .Where(static lease => !lease.IsExpired)
                .Select(static lease => lease.NodeId),
        ];
        if (hosts.Machines.FirstOrDefault(m => !leased.Contains(m.Node.NodeId)) is { } unleased)
        {
            return $"{unleased.Name} has no lease under its node ID";
        }

        int running = hosts.Machines.Count(m => m.Node.Manager is not null && _voters.Contains(m.Node.Lifecycle.Consensus!.RaftId));
        return running == managers && leader.ManagerStatuses.Members.Count == managers
            ? null
            : $"{running} of {managers} managers are running: {string.Join(", ", leader.ManagerStatuses.Members)}";
    }

    private string? FindWrongTasks(StoreView state)
    {
        SimulatedApplication application = hosts.Application;
        Service[] services = [.. state.All<Service>().Where(static s => !s.IsBatchJob())];
        ClusterTask[] tasks =
        [
            .. state
                .All<ClusterTask>()
                .Where(static t => t.JobIteration is null && t.DesiredState == TaskState.Running && t.ObservedState() == TaskState.Running),
        ];
        if (services.Length < 3 || services.Any(s => tasks.Count(t => t.ServiceId == s.Id) != (int)s.Spec.Replicated.Replicas))
        {
            return $"services are missing tasks: {string.Join("; ", state.All<ClusterTask>().Where(t => !t.ObservedState().IsTerminal() && !tasks.Contains(t)).Select(static t => $"{ObjectNaming.GetName(t)} should be {t.DesiredState}, is {t.Status}"))}";
        }

        if (
            !tasks
                .Select(static t => t.Id)
                .Order(StringComparer.Ordinal)
                .SequenceEqual(application.Tasks.Select(static t => t.TaskId).Order(StringComparer.Ordinal))
        )
        {
            IEnumerable<string> extra = application
                .Tasks.Where(r => tasks.All(t => t.Id != r.TaskId))
                .Select(r => $"{r} {state.Get<ClusterTask>(r.TaskId)?.DesiredState} {state.Get<ClusterTask>(r.TaskId)?.Status}");
            return $"{tasks.Length} tasks should be running, but {application.Tasks.Count} are. Unexpected: {string.Join(", ", extra)}";
        }

        ClusterTask[] connected = Array.FindAll(tasks, static t => t.Networks.Count > 0);
        if (
            (int)state.GetByName<Service>(SimulatedApplication.Scaled)!.Spec.Replicated.Replicas * SimulatedApplication.LoadPerReplica * 1.1
            < application.Load
        )
        {
            return $"the service has not scaled out for a load of {application.Load}";
        }

        if (application.Leaders is not [var only] || only.Term != application.Terms.Max())
        {
            return $"expected one leader-only instance in the latest term, but found: {string.Join(", ", application.Leaders)}";
        }

        if (connected.Length == 0 || connected.DistinctBy(static t => t.Networks[0].Addresses[0]).Count() < connected.Length)
        {
            return "the tasks on the network do not have unique addresses";
        }

        if (
            hosts.Machines.FirstOrDefault(m =>
                connected.Any(t => t.NodeId == m.Node.NodeId) && !connected.All(t => m.Networks.SendsConnectionsTo(t.Id))
            ) is
            { } stale
        )
        {
            return $"{stale.Name} does not route to every task on its network";
        }

        if (hosts.Storage.NodesOf(SimulatedApplication.Volume).Count == 0)
        {
            return "no node has the volume";
        }

        return null;
    }

    private string? FindWrongCertificate(StoreView state)
    {
        if (hosts.Authority.Issued > MaxCertificates)
        {
            return $"the cluster has requested {hosts.Authority.Issued} certificates";
        }

        if (
            ManagerRecords.ReadHost(
                state.GetByName<Resource>(ManagerRecords.GetName(ManagerRecords.HostKind, SimulatedApplication.HostName))
            )
                is var host
            && host?.ExpiresAt.ToTime() > Now
            && host!.Problem.Length == 0
        )
        {
            return null;
        }

        return $"the host name has no valid certificate: {host}";
    }

    private string? FindDivergedState(StoreView state) =>
        hosts.Machines.FirstOrDefault(m =>
            m.Node.Manager?.Writer.Committed is { } other
            && !(
                other.Index == state.Index
                && AreEqual<Cluster>(state, other)
                && AreEqual<Node>(state, other)
                && AreEqual<Service>(state, other)
                && AreEqual<ClusterTask>(state, other)
                && AreEqual<Network>(state, other)
                && AreEqual<Volume>(state, other)
                && AreEqual<Secret>(state, other)
                && AreEqual<Config>(state, other)
                && AreEqual<Resource>(state, other)
                && AreEqual<Extension>(state, other)
            )
        )
            is { } different
            ? $"{different.Name} has diverged from the leader's state"
            : null;
}

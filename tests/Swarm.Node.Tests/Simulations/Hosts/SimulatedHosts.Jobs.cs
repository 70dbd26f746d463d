// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Swarm.Api.Ext;
using Swarm.Core;
using Swarm.Core.Internal;
using Swarm.Jobs;
using Swarm.Manager;
using Swarm.Testing;

namespace Swarm.Hosting.Tests.Hosts;

// Jobs that crash their process, run for a long time or fill up memory, and hosts without volumes.
internal sealed partial class SimulatedHosts
{
    // This leaves about 1 MiB for claims.
    private const long SmallMemory = 56L * 1024 * 1024;
    private const int BallastBytes = 30_000;

    private readonly SimulatedHost _supervisor;
    private readonly TimeSpan _longLease;
    private int _jobs;
    private int _crashes;
    private int _crashesDuringTrials;

    /// <summary>Gets or sets whether a host crashed by a job always returns late and without its directory.</summary>
    public bool AreRestartsHard { get; set; }

    private void InjectJobFault(HostMachine machine, HostFault fault)
    {
        SettleCompletely();
        Shop.Open();
        switch (fault.Kind)
        {
            case HostFaultKind.PoisonJob:
                PoisonJob(machine, fault.Length / 4);
                break;
            case HostFaultKind.PoisonKey:
                Poison("key/shard", fault.Length / 4, () => Shop.FindHolder("key/shard/0"));
                break;
            case HostFaultKind.PoisonLeader:
                Poison("leader/leader", fault.Length / 4, () =>
                    Application.Leaders is [.., var last] ? FindMachine(last.Machine)?.Host : null
                );
                break;
            case HostFaultKind.OutageBesideLongJob:
                OutageBesideLongJob(machine);
                break;
            default:
                FillQueue(machine);
                break;
        }
    }

    private void PoisonJob(HostMachine machine, TimeSpan workTime)
    {
        string id = $"poison-{++_jobs}";
        string cluster = machine.Node.ClusterId;
        _crashes = 0;
        _crashesDuringTrials = 0;
        SimulatedHost caller = machine.Host;
        Task enqueue = caller
            .Create("operator")
            .RunAsync(() => SimulatedShop.EnqueueReportAsync(machine.Program.Services, id, workTime, crashes: true));

        // The job can crash its caller's process before the response arrives.
        Require(
            Loop.RunUntil(() => enqueue.IsCompletedSuccessfully || caller.Crashed, Limit),
            $"the job was not enqueued: {enqueue.Exception}"
        );
        if (HasVolumes && Pick(true, false))
        {
            return;
        }

        for (DateTimeOffset start = Loop.Now; Find() is not { State: Claim.Types.State.Failed }; RunFor(CheckInterval))
        {
            Require(Loop.Now - start < Limit, $"the job did not fail after {_crashes} crashes: {(object?)Find() ?? "there is no leader"}");
            Shop.Open();
        }

        Settle(withSchedule: false);

        // If other work was on trial on the crashed host, either could be the culprit. The job gets the benefit of the doubt once.
        // Without volumes, suspect jobs may share a host, and up to two crashes there blame nobody.
        int maxCrashes = CrashPolicy.MaxCrashes + Math.Min(_crashesDuringTrials, 1) + (HasVolumes ? 0 : 2);
        Require(_crashes >= CrashPolicy.MaxCrashes && _crashes <= maxCrashes, $"the job has crashed {_crashes} processes");
        Require(Machines.All(m => m.Node.ClusterId == cluster), "a single job destroyed the cluster's state");

        Claim? Find() =>
            FindLeader() is { } leader ? ClaimRecords.FindClaim(leader.Node.Manager!.Writer.Committed, $"job/report/{id}") : null;
    }

    private void Poison(string work, TimeSpan workTime, Func<SimulatedHost?> findHolder)
    {
        string cluster = Machines[0].Node.ClusterId;

        // Work that is still on probation after an earlier fault would be present at more crashes than the culprit.
        Shop.Close();
        for (DateTimeOffset start = Loop.Now; Claims().Any(IsOnProbation) || HasSuspectReplicas(); RunFor(CheckInterval))
        {
            Require(Loop.Now - start < Limit, $"a claim is stuck on probation: {Claims().FirstOrDefault(IsOnProbation)}");
        }

        // Each further factor of eight in the number of suspects costs one more crash.
        int suspects = Claims().Count(static claim => ClaimRules.Of(claim.Work).RunsIndefinitely);
        int maxCrashes = CrashPolicy.IsolateAfter + (int)Math.Ceiling(Math.Log2(suspects) / 3);
        _crashes = 0;
        for (DateTimeOffset start = Loop.Now; !Claims().Any(IsQuarantined); RunFor(CheckInterval / 4))
        {
            Require(Loop.Now - start < Limit && _crashes <= maxCrashes, $"{work} is not quarantined after {_crashes} crashes");
            Shop.Close();
            if (findHolder() is { } process)
            {
                // The margin keeps the crash within the probation, although the start is noticed late.
                RunFor(workTime * 0.9);
                if (findHolder() == process)
                {
                    CrashAndRestart(process);
                }
            }
        }

        RunFor(Minute);
        string[] blamed = [.. Claims().Where(IsQuarantined).Select(ClaimIds.Of)];
        Require(blamed.SequenceEqual([$"{work}/0"]), $"{work}/0 crashed its hosts, but these are quarantined: {string.Join(", ", blamed)}");
        Require(findHolder() is null, $"{work}/0 is running despite its quarantine");
        Require(Machines.All(m => m.Node.ClusterId == cluster), $"{work} destroyed the cluster's state");
        Call(FindLeader()!, services => services.GetRequiredService<SwarmNode>().Client.Work.RetryAsync(work, "0"));
        Settle(withSchedule: false);

        bool HasSuspectReplicas() =>
            FindLeader()
                ?.Node.Manager!.Writer.Committed.All<Api.Objects.ClusterTask>()
                .Any(static task =>
                    task.DesiredState <= Api.TaskState.Running && ReplicaCrashes.Of(task) is { Phase: not SuspectPhase.Cleared }
                ) == true;

        static bool IsOnProbation(Claim claim) => claim.Crashes is { IsOnProbation: true } && ClaimRules.Of(claim.Work).RunsIndefinitely;

        static bool IsQuarantined(Claim claim) => claim is { State: Claim.Types.State.Failed, Crashes.Quarantines: > 0 };

        IEnumerable<Claim> Claims() =>
            FindLeader()
                ?.Node.Manager!.Writer.Committed.ResourcesByKind(ClaimRecords.ClaimKind)
                .Select(ClaimRecords.ReadClaim)
                .OfType<Claim>()
            ?? [];
    }

    private void OutageBesideLongJob(HostMachine machine)
    {
        int starts = Shop.Reports;
        Call(machine, services => SimulatedShop.EnqueueReportAsync(services, $"long-{++_jobs}", Minute, crashes: false));
        RunFor(LeaseTimes.LongRunTime * 1.5);
        // In the network model, a connection that loses a packet stays silent for another 20 s, and a slow election takes 10 s.
        bool isPartition = _longLease > Minute;
        TimeSpan length = isPartition || CanElectWithinALease ? Outage : Outage / 2;
        foreach (HostMachine each in Machines)
        {
            if (isPartition)
            {
                Isolate(each);
            }
            else
            {
                each.Host.Pause(length);
            }
        }

        RunFor(length);
        Settle(withSchedule: false);
        Require(Shop.Reports == starts + 1 || _longLease < Outage, $"the long job started {Shop.Reports - starts} times");
    }

    private void FillQueue(HostMachine machine)
    {
        var stored = new List<string>();
        while (TryEnqueue($"ballast-{++_jobs}"))
        {
            Require(
                stored.Count * BallastBytes < new MemoryBudget(Machines.Max(static m => m.MemoryLimit)).Bytes,
                "the queue never filled up"
            );
        }

        int completed = Shop.Completed;
        RunFor(Minute / 2);
        Require(Shop.Completed > completed, "no other job completed while the queue was full");
        Require(
            Machines.All(static m =>
                m.Health is { Status: HealthStatus.Degraded } health && health.Description!.Contains("is full", StringComparison.Ordinal)
            ),
            "a host does not report that the queue is full"
        );
        stored.ForEach(id => Call(machine, services => SimulatedShop.DeleteReportAsync(services, id)));

        bool TryEnqueue(string id)
        {
            try
            {
                Call(machine, services =>
                    SimulatedShop.EnqueueReportAsync(services, id, default, crashes: false, TimeSpan.FromDays(300), BallastBytes)
                );
                stored.Add(id);
                return true;
            }
            catch (SwarmException e) when (e.Code == SwarmErrorCode.ResourceExhausted)
            {
                return false;
            }
        }
    }

    // The handler runs in one of the host's mailboxes, and a host cannot be killed during its own turn.
    private void CrashAndRestart(SimulatedHost process)
    {
        After(TimeSpan.Zero, () =>
        {
            if (Machines.FirstOrDefault(m => m.Host == process && !m.IsOff) is { } machine)
            {
                Note($"user code crashes the process of {machine.Name}");
                _crashes++;
                _crashesDuringTrials += HasReplicaOnTrial(machine) ? 1 : 0;
                _rules.ObserveManagers();
                TurnOff(machine, silently: false);

                // An emptyDir survives a container restart.
                machine.Directory = HasVolumes || (!AreRestartsHard && Pick(true, false)) ? machine.Directory : MachineDirectory.Create();
                After(TimeSpan.FromSeconds(AreRestartsHard ? 40 : Pick(0, 1, 8, 20, 40)), () =>
                {
                    if (machine.Host == process)
                    {
                        Start(machine);
                    }
                });
            }
        });

        void After(TimeSpan delay, Action action) => _supervisor.Time.CreateTimer(_ => action(), null, delay, Timeout.InfiniteTimeSpan);
    }

    private bool HasReplicaOnTrial(HostMachine machine) =>
        FindLeader()
            ?.Node.Manager!.Writer.Committed.All<Api.Objects.ClusterTask>()
            .Any(task => task.NodeId == machine.Node.NodeId && Manager.SuspectNodes.IsOnTrial(task)) == true;

    private void FailWithoutVolume(HostMachine machine, HostFault fault)
    {
        SettleCompletely();
        Shop.Open();
        RunFor(CheckInterval * 3);
        switch (fault.Kind)
        {
            case HostFaultKind.Pause:
                machine.Host.Pause(fault.Length);
                break;
            case HostFaultKind.Isolate:
                Isolate(machine);
                RunFor(fault.Length);
                break;
            case HostFaultKind.Restart:
                Stop(machine);
                StartWith(machine, MachineDirectory.Create());
                break;
            default:
                TurnOff(machine);
                RunFor(fault.Length);
                StartWith(machine, MachineDirectory.Create());
                break;
        }

        Settle(withSchedule: false);
    }

    // An earlier fault can still cause a lease to expire, or make the leader replace a manager.
    private void SettleCompletely()
    {
        Settle(withSchedule: false);
        RunFor(Outage);
        Settle(withSchedule: false);
    }

    private void Call(HostMachine machine, Func<IServiceProvider, Task> call) =>
        Loop.Run(machine.Host.Create("operator"), () => call(machine.Program.Services), Limit);
}

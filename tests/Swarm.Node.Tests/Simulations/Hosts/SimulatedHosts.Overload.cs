// SPDX-License-Identifier: Apache-2.0
using Grpc.Core;
using Swarm.Api;
using Swarm.Api.Ext;
using Swarm.Rpc;
using Swarm.Rpc.Internal;

namespace Swarm.Hosting.Tests.Hosts;

// Hosts with an overloaded thread pool, CPU or disk.
internal sealed partial class SimulatedHosts
{
    // On five hosts, these keys use 75 % of their quota under SmallMemory. Health warns at 80 %, which is why their work has a short name.
    private const int DevicesPerHost = 150;
    private const double FewCpus = 0.25;

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan SlowWrite = TimeSpan.FromSeconds(2);

    // Longer than the longest lease.
    private static readonly TimeSpan Outage = TimeSpan.FromSeconds(20);

    private ulong Term => FindLeader()?.Node.Manager!.Writer.LeadingTerm ?? 0;

    private void Overload(HostMachine machine, HostFault fault)
    {
        switch (fault.Kind)
        {
            case HostFaultKind.BlockPool:
                machine.Host.Load.BlockPool(fault.Length);
                return;
            case HostFaultKind.SlowPool:
                machine.Host.Load.PoolDelay = fault.Length / 30;
                return;
            case HostFaultKind.SlowDisk:
                machine.Host.Load.DiskDelay = fault.Length;
                return;
        }

        SettleCompletely();
        Shop.Open();
        switch (fault.Kind)
        {
            case HostFaultKind.BlockAllPools:
                RequireStableUnder(static m => m.Host.Load.BlockPool(Minute), "application code is blocking its threads");
                break;
            case HostFaultKind.SlowAllDisks:
                RequireStableUnder(static m => m.Host.Load.DiskDelay = SlowWrite, problem: null);
                break;
            case HostFaultKind.KillLeaderOfBlockedPools:
                KillLeaderOfBlockedPools();
                break;
            case HostFaultKind.SlowLeaderDisk:
                SlowLeaderDisk(fault.Length);
                break;
            case HostFaultKind.Flood:
                Flood(machine, Machines[fault.Other]);
                break;
            default:
                OutageWithLittleCpu();
                break;
        }

        Heal();
    }

    private void RequireStableUnder(Action<HostMachine> overload, string? problem)
    {
        ulong term = Term;
        int[] lost = CountLostLeases();
        Machines.ForEach(overload);
        RunFor(Minute / 2);
        Require(
            problem is null || Machines.All(static m => m.Node.Lifecycle.Load.Current.Cause == Api.Ext.Overload.ThreadPool),
            $"a host did not detect that {problem}"
        );
        RunFor(Minute / 2);
        Heal();
        RunFor(Outage);
        Require(Term == term, "the overload caused an election");
        RequireLeases(lost, Machines, permitted: 0);
    }

    private void KillLeaderOfBlockedPools()
    {
        HostMachine leader = FindLeader()!;
        int[] lost = CountLostLeases();
        Machines.ForEach(static m => m.Host.Load.BlockPool(Minute));
        RunFor(Minute / 4);
        ulong term = leader.Node.Lifecycle.Consensus!.Node.Term;
        TurnOff(leader, silently: false);
        RunFor(Minute / 2);
        Require(FindLeader() is not null, "no leader was elected while the pools were blocked");

        // Each split vote costs up to 2 s. The guarantees document this limit.
        ulong splitVotes = FindLeader()!.Node.Lifecycle.Consensus!.Node.Term - term - 1;
        if (CanElectWithinALease && splitVotes < 2)
        {
            RequireLeases(lost, Machines.Where(m => m != leader), permitted: 0);
        }
    }

    private void SlowLeaderDisk(TimeSpan delay)
    {
        HostMachine leader = FindLeader()!;
        int[] lost = CountLostLeases();

        // A leader stays leader as long as its writes take less than an election timeout.
        leader.Host.Load.DiskDelay = delay + (20 * _tick);
        RunFor(Minute / 2);
        Require(FindLeader() is not null && FindLeader() != leader, "the leader with the slow disk was not replaced");
        int completed = Shop.Completed;
        Shop.Open();
        RunFor(Minute);
        Require(Shop.Completed > completed, "no job completed while the disk was slow");

        // The election may need a dead connection between the followers. With longer ticks, replacing it exceeds the failover budget.
        int permitted = _mayHaveDeadConnections && !CanElectWithinALease ? 1 : 0;
        RequireLeases(lost, Machines.Where(m => m != leader), permitted);
    }

    private void Flood(HostMachine flooder, HostMachine other)
    {
        const int Bursts = 5;
        const int CallsPerBurst = 200;
        ulong term = Term;
        int[] lost = CountLostLeases();
        var control = new Control.ControlClient(flooder.Node.Lifecycle.Router.ControlApi);
        List<Task> calls = [];
        for (int i = 0; i < Bursts; i++)
        {
            Call(flooder, _ =>
            {
                calls.AddRange(Enumerable.Range(0, CallsPerBurst).Select(_ => control.ListNodesAsync(new()).ResponseAsync));
                return Task.CompletedTask;
            });
            Call(other, _ => other.Node.Client.Nodes.ListAsync());
        }

        RunFor(Outage);
        int served = calls.Count(static call => call.IsCompletedSuccessfully);
        int shed = calls.Count(static call =>
            call.Exception?.InnerException is RpcException error && error.Trailers.Get(LoadShedding.RetryTrailer) is not null
        );
        Note($"the flood ended with {served} calls served and {shed} shed");
        Require(served > 0 && shed > 0 && served + shed == calls.Count, $"{calls.Count} calls were not all either served or shed");
        Require(Term == term, "the flood caused an election");
        RequireLeases(lost, Machines, permitted: 0);
    }

    private void OutageWithLittleCpu()
    {
        int devices = DevicesPerHost * Machines.Count;
        SetDevices(devices);
        int[] lost = CountLostLeases();
        foreach (HostMachine machine in Machines)
        {
            machine.Host.Load.Cpus = FewCpus;
            machine.Host.Pause(Outage);
        }

        RunFor(Outage + CheckInterval);
        Require(CountLostLeases().Zip(lost).All(static count => count.First > count.Second), "a lease survived the outage");
        for (TimeSpan waited = TimeSpan.Zero; Shop.Devices < devices; waited += CheckInterval)
        {
            Require(waited < 2 * Minute, $"only {Shop.Devices} of {devices} keys are running two minutes after the outage");
            RunFor(CheckInterval);
        }

        RunFor(Outage);
        RequireLeases(lost, Machines, permitted: 1);
        Heal();
        SetDevices(0);
    }

    private void SetDevices(int count)
    {
        Call(Machines[0], services => SimulatedShop.SetDevicesAsync(services, count));
        Settle(withSchedule: false);
    }

    // With longer ticks, an election can take longer than the shortest lease.
    private bool CanElectWithinALease => _tick <= TimeSpan.FromMilliseconds(100);

    private int[] CountLostLeases() => [.. Machines.Select(static m => m.LostLeases)];

    private void RequireLeases(int[] before, IEnumerable<HostMachine> machines, int permitted)
    {
        foreach (HostMachine machine in machines)
        {
            int lost = machine.LostLeases - before[Machines.IndexOf(machine)];
            Require(lost <= permitted, $"{machine.Name} lost {lost} leases");
        }
    }
}

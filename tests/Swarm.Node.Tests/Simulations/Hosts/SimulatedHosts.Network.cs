// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Ext;
using Swarm.Jobs;
using Swarm.Manager;

namespace Swarm.Hosting.Tests.Hosts;

// Partial network failures.
internal sealed partial class SimulatedHosts
{
    private const int LargeJobBytes = 5_000;

    // A forgotten connection stays dead after the fault, unnoticed for as long as it is idle.
    private bool _mayHaveDeadConnections;

    private void BreakNetwork(HostMachine victim, HostMachine other)
    {
        SettleCompletely();
        Shop.Open();
        RunFor(3 * CheckInterval);
        HostMachine leader = FindLeader()!;
        ulong term = Term;
        int[] lost = CountLostLeases();
        DateTimeOffset start = Loop.Now;
        GrayFault fault = Pick(Enum.GetValues<GrayFault>());
        HostMachine[] healthy = this.Inject(fault, victim, other, maxBytes: Pick(1_400, 4_000));
        CountEffect(fault);
        _mayHaveDeadConnections |= fault is GrayFault.ForgetAll or GrayFault.ForgetIncoming or GrayFault.ForgetOutgoing;
        Machines.ForEach(m => _ = m.Host.Create("caller").RunAsync(() => Shop.OrderWithoutIdsAsync(m.Program.Services)));

        // Recovering from a dead host takes one lease duration, plus an election if it was the leader.
        bool hitsLeader = victim == leader || other == leader || fault == GrayFault.ForgetAll;
        TimeSpan limit = 2 * (victim.Lease + (hitsLeader ? 20 * _tick : TimeSpan.Zero));
        var jobs = new Queue<(string Id, DateTimeOffset Enqueued, Task Call)>();
        while (Loop.Now - start < limit + (Outage / 2))
        {
            HostMachine caller = Pick(healthy);
            string id = $"large-{++_jobs}";
            Task call = caller
                .Host.Create("operator")
                .RunAsync(() =>
                    SimulatedShop.EnqueueReportAsync(caller.Program.Services, id, default, crashes: false, default, LargeJobBytes)
                );
            jobs.Enqueue((id, Loop.Now, call));
            RunFor(CheckInterval);
            if (Loop.Now - jobs.Peek().Enqueued >= limit)
            {
                (string due, _, Task stored) = jobs.Dequeue();
                Require(
                    stored.IsCompletedSuccessfully || (hitsLeader && !CanElectWithinALease),
                    $"{due} was not enqueued: {stored.Exception}"
                );
                RequireFinished(due, limit);
            }
        }

        Broadcast.RequireDelivered(healthy, start);
        Require(hitsLeader || Term == term, "a fault that spared the leader caused an election");
        if (CanElectWithinALease || !hitsLeader)
        {
            RequireLeases(lost, healthy, permitted: 0);
        }

        Settle(withSchedule: false);
    }

    private void RequireFinished(string id, TimeSpan limit)
    {
        Require(FindLeader() is not null, $"there is no leader {limit} after the fault");
        Claim? job = ClaimRecords.FindClaim(FindLeader()!.Node.Manager!.Writer.Committed, $"job/report/{id}");

        // Without volumes, the jobs of a lost manager wait for its replacement, whether it is dead or only sick.
        bool isHeldBack = !HasVolumes && job is { State: Claim.Types.State.Waiting, Crashes.LostLeaseIds.Count: > 0 };
        Require(job is null or { State: Claim.Types.State.Succeeded } || isHeldBack, $"{id} is still {job?.State} after {limit}");
    }
}

// SPDX-License-Identifier: Apache-2.0
using Microsoft.Extensions.DependencyInjection;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Hosting.Tests.Claims;
using Swarm.Jobs;

namespace Swarm.Hosting.Tests.Hosts;

/// <summary>
/// Guards against performance regressions by counting the machine-independent costs of simulated hosts. The byte limits are about 1.5 times
/// the measured values. If a change is worth its cost, raise the limit.
/// </summary>
[Slow]
public sealed class HostCostTests
{
    private const int Repeats = 100;

    // In unoptimized builds, every async method call allocates.
#if DEBUG
    private const int BytesFactor = 2;
#else
    private const int BytesFactor = 1;
#endif

    [Fact]
    public void Start_OneHost_WaitsForNoTimerAndSendsNothing() =>
        AssertCosts(new(Kilobytes: 2_600, Messages: 0, Entries: 8, Timers: 0), hosts: 0, static world =>
        {
            world.AddHost();
            world.Until(() => Works(world));
        });

    [Fact]
    public void Start_OneHostAfterAKill_WaitsForNoLeaseAndNoRestartDelay() =>
        AssertCosts(new(Kilobytes: 3_000, Messages: 0, Entries: 6, Timers: 1), hosts: 1, static world =>
        {
            world.Kill(world.Machines[0]);
            world.Start(world.Machines[0]);
            world.Until(() => Works(world));
        });

    [Fact]
    public void IdleMinute_OneHost_Sleeps() =>
        AssertCosts(new(Kilobytes: 500, Messages: 0, Entries: 0, Timers: 10), hosts: 1, static world => world.RunFor(60));

    [Fact]
    public void IdleMinute_ThreeHosts_WriteNothing() =>
        AssertCosts(new(Kilobytes: 25_000, Messages: 7_700, Entries: 0, Timers: 3_000), hosts: 3, static world => world.RunFor(60));

    [Fact]
    public void Join_Worker_NeedsFewMessages() =>
        AssertCosts(new(Kilobytes: 1_400, Messages: 180, Entries: 4, Timers: 0), hosts: 3, static world =>
        {
            SimulatedMachine worker = world.AddHost();
            world.Until(() => worker.Node.Status.IsReady && worker.Program.Services.GetRequiredService<ClaimRunner>().HasLease);
        });

    [Fact]
    public void Writes_OneAfterTheOther_NeedOneEntryEach() =>
        AssertCosts(new(Kilobytes: 20_000, Messages: 1_750, Entries: Repeats, Timers: 0), hosts: 3, static world =>
        {
            for (int i = 0; i < Repeats; i++)
            {
                var spec = new ConfigSpec
                {
                    Annotations = new() { Name = $"config-{i}" },
                    Data = Google.Protobuf.ByteString.CopyFrom(new byte[1024]),
                };
                world.Call(0, caller => caller.Node.Client.Configs.CreateAsync(spec));
            }
        });

    [Fact]
    public void Jobs_OneAfterTheOther_NeedTwoEntriesEach() =>
        AssertCosts(new(Kilobytes: 32_000, Messages: 5_000, Entries: 2 * Repeats, Timers: 0), hosts: 3, static world =>
        {
            for (int i = 1; i <= Repeats; i++)
            {
                world.Call(1, static caller => caller.Jobs.EnqueueAsync(new Mail("somebody")));
                world.Until(() => world.Mails.Count == i);
            }
        });

    [Fact]
    public void Update_ThousandTasks_SharesItsEntriesAndMessages() =>
        AssertCosts(
            new(Kilobytes: 260_000, Messages: 4_700, Entries: 200, Timers: 130),
            hosts: 3,
            static world => Edit(world, static spec => spec.Task.ForceUpdate++),
            prepare: static world => Edit(world, static spec =>
                {
                    spec.Replicated.Replicas = 1000;
                    spec.Update = new UpdateConfig { Parallelism = 100, Monitor = new() };
                })
        );

    private static bool Works(ClaimWorld world) =>
        world.Machines[0].Program.Services.GetRequiredService<Starts>() is { Work: > 0, LeaderOnly: > 0 };

    private static void Edit(ClaimWorld world, Action<ServiceSpec> change)
    {
        Service service = world.Call(0, caller => caller.Node.Client.Services.EditAsync("worker", change));
        while (world.State.TasksByService(service.Id).Count(IsNew) < (int)service.Spec.Replicated.Replicas)
        {
            world.RunFor(0.5);
        }

        bool IsNew(ClusterTask task) => task.Status.State == TaskState.Running && task.Spec.ForceUpdate == service.Spec.Task.ForceUpdate;
    }

    private static void AssertCosts(Costs max, int hosts, Action<ClaimWorld> work, Action<ClaimWorld>? prepare = null)
    {
        // The first run in a process also initializes static state.
        Measure(hosts, work, prepare);
        Costs costs = Measure(hosts, work, prepare);

        bool isCheap =
            costs.Kilobytes <= BytesFactor * max.Kilobytes
            && costs.Messages <= max.Messages
            && costs.Entries <= max.Entries
            && costs.Timers <= max.Timers;
        Assert.True(isCheap, $"{costs} exceed {max}");
    }

    private static Costs Measure(int hosts, Action<ClaimWorld> work, Action<ClaimWorld>? prepare)
    {
        using var world = new ClaimWorld();

        // Without delays, the network needs no timers.
        world.Network.Options.MinDelay = TimeSpan.Zero;
        world.Network.Options.MaxDelay = TimeSpan.Zero;
        world.Application = static node =>
        {
            node.Services.AddSingleton<Starts>();
            node.AddReplicated<Worker>("worker").AddLeaderOnly<Leader>().AddJob<Mail, MailHandler>();
        };
        world.Start(hosts);
        prepare?.Invoke(world);
        world.RunFor(30);

        Costs before = Read(world);
        work(world);
        Costs after = Read(world);
        return new Costs(
            after.Kilobytes - before.Kilobytes,
            after.Messages - before.Messages,
            after.Entries - before.Entries,
            after.Timers - before.Timers
        );
    }

    private static Costs Read(ClaimWorld world) =>
        new(
            GC.GetAllocatedBytesForCurrentThread() / 1000,
            world.Network.Sent,
            world.Machines.Count == 0 ? 0 : (long)world.State.Index,
            world.Loop.FiredTimers
        );

    private sealed record Costs(long Kilobytes, long Messages, long Entries, long Timers);

    private sealed class Starts
    {
        public int Work { get; set; }

        public int LeaderOnly { get; set; }
    }

    private sealed class Worker(Starts starts, TimeProvider time) : SimulatedService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            starts.Work++;
            return Task.Delay(Timeout.InfiniteTimeSpan, time, stoppingToken);
        }
    }

    private sealed class Leader(Starts starts, TimeProvider time) : SimulatedService
    {
        protected override Task ExecuteAsync(CancellationToken stoppingToken)
        {
            starts.LeaderOnly++;
            return Task.Delay(Timeout.InfiniteTimeSpan, time, stoppingToken);
        }
    }
}

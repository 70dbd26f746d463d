// SPDX-License-Identifier: Apache-2.0
using Swarm.Api.Objects;
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>Runs <see cref="SimulatedShop"/> on a single host that sleeps between faults, and is paused while it grows to three.</summary>
public sealed class SleepSimulationTests
{
    private enum Fault
    {
        Kill,
        Restart,
        Pause,
        SetClock,
        Election,
    }

    [Fact]
    public void RandomFaults_BreakNoPromise() =>
        SimulatedScenarios.AssertPass<Fault>(fast: 4, all: 100, static seed => new SleepScenario(seed, [.. Enumerable.Range(0, 6)]));

    private sealed record SleepScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
    {
        public override string Name => "sleep";

        public override SimulatedResult Run(bool keepsLogs = false)
        {
            using var world = new ClaimWorld(Seed);
            string? error;
            try
            {
                error = Run(world);
            }
            catch (Exception e)
            {
                error = e.ToString();
            }

            return new SimulatedResult(error, world.History, world.Effects);
        }

        // Leaves the host either busy with jobs and locks, or asleep with its keys.
        private static void WorkAndMaybeSleep(ClaimWorld world, SimulatedShop shop, SeededRandom random)
        {
            shop.Open();
            world.RunFor(20 * random.NextDouble());
            if (random.Next(3) > 0)
            {
                shop.Close();
                world.RunFor(60);
                world.Until(() => new Caller(world.Machines[0].Program.Services).Runner.IsAsleep);
                world.RunFor(10 * random.NextDouble());
            }
        }

        private static void Cause(ClaimWorld world, Fault fault, double seconds)
        {
            SimulatedMachine host = world.Machines[0];
            world.Note($"- {fault} {seconds:0.0} s");
            world.CountEffect(fault);
            switch (fault)
            {
                case Fault.Kill:
                    world.Kill(host);
                    break;
                case Fault.Restart:
                    world.Stop(host);
                    break;
                case Fault.Pause:
                    host.Host.Pause(TimeSpan.FromSeconds(seconds));
                    break;
                case Fault.SetClock:
                    host.Host.ClockOffset = TimeSpan.FromSeconds(Math.Pow(seconds - 6, 3));
                    break;
                case Fault.Election:
                    host.Node.Lifecycle.Consensus?.StepDown();
                    break;
            }

            world.RunFor(seconds);
            world.PowerOnAll();
            world.Until(() => host.Started.IsCompleted && world.FindLeader() is not null);
        }

        private static void Grow(ClaimWorld world, SeededRandom random)
        {
            world.AddHost(waits: false);
            world.AddHost(waits: false);
            world.Until(() => world.State.Count<Node>() > 1);

            // Anywhere from the commit that admits a node until the others can elect a leader.
            for (int steps = random.Next(1 << random.Next(13)); steps > 0; steps--)
            {
                world.Loop.Step();
            }

            Cause(world, Fault.Pause, 1 + (11 * random.NextDouble()));
            world.Machines.ForEach(machine => world.Await(machine.Started));
        }

        private string? Run(ClaimWorld world)
        {
            var shop = new SimulatedShop(world.Loop) { NeverRemovesLiveNodes = true };
            var broadcast = new SimulatedBroadcast(world.Loop, () => shop.IsOpen);
            world.Application = shop.AddTo;
            world.Application += broadcast.AddTo;
            world.Start(hosts: 1);
            int kills = 0;
            foreach (int step in Kept)
            {
                var random = new SeededRandom(Seed, (ulong)step + 1);
                WorkAndMaybeSleep(world, shop, random);
                var fault = (Fault)random.Next(Enum.GetValues<Fault>().Length);

                // A third crash could legitimately quarantine the work that was running each time.
                if (fault != Fault.Kill || ++kills < 3)
                {
                    shop.WasClockSet |= fault == Fault.SetClock;
                    Cause(world, fault, 1 + (11 * random.NextDouble()));
                }
            }

            var growth = new SeededRandom(Seed, 100);
            WorkAndMaybeSleep(world, shop, growth);
            Grow(world, growth);
            shop.Open();
            world.RunFor(10);
            Cause(world, Fault.Pause, 12);
            shop.Close();

            string? problem = "the time has not passed";
            for (int i = 0; i < 60 && problem is not null; i++)
            {
                world.RunFor(10);
                problem = shop.FindProblem(world.State) ?? broadcast.FindProblem();
            }

            return shop.Violation ?? broadcast.Violation ?? problem;
        }
    }
}

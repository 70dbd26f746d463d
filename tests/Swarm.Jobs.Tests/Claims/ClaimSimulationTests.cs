// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Jobs.Tests;

/// <summary>
/// Runs <see cref="SimulatedShop"/> under short faults around lease expiry. The host simulation covers the slower faults.
/// </summary>
public sealed class ClaimSimulationTests
{
    private enum Fault
    {
        Kill,
        Restart,
        Isolate,
        Cut,
        Pause,
        SetClock,
        Election,
        Resets,
        LostResponses,
    }

    [Fact]
    public void RandomFaults_BreakNoPromise() =>
        SimulatedScenarios.AssertPass<Fault>(fast: 2, all: 200, static seed => new ClaimScenario(
            seed,
            [.. Enumerable.Range(0, ClaimScenario.Faults)]
        ));

    private sealed record ClaimScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
    {
        public const int Faults = 10;

        public override string Name => "claims";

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

        private static void Cause(ClaimWorld world, SimulatedShop shop, Fault fault, SeededRandom random)
        {
            SimulatedMachine host = world.Machines[random.Next(world.Machines.Count)];
            double seconds = 12 * random.NextDouble();
            world.Note($"- {fault} {host.Name} {seconds:0.0} s");
            switch (fault)
            {
                case Fault.Kill:
                    world.Kill(host, silently: random.Next(2) == 0);
                    break;
                case Fault.Restart when host.Responds && host.Started.IsCompleted:
                    world.Stop(host);
                    break;
                case Fault.Isolate:
                    world.Network.Isolate(host.Name);
                    break;
                case Fault.Cut:
                    world.Network.Cut(world.Leader.Name, host.Name);
                    break;
                case Fault.Pause when host.Responds:
                    host.Host.Pause(TimeSpan.FromSeconds(seconds));
                    break;
                case Fault.SetClock:
                    host.Host.ClockOffset = TimeSpan.FromSeconds(Math.Pow(seconds - 6, 3));
                    break;
                case Fault.Election:
                    world.Leader.Node.Lifecycle.Consensus?.StepDown();
                    break;
                case Fault.LostResponses when host.Responds && host.Started.IsCompleted:
                    world.Machines.FindAll(other => other != host).ForEach(other => world.Network.CutOneWay(other.Name, host.Name));
                    _ = host.Host.Create("caller").RunAsync(() => shop.OrderWithoutIdsAsync(host.Program.Services));
                    break;
                case Fault.Resets:
                    world.Network.Options.ResetProbability = 0.05;
                    break;
            }

            world.RunFor(seconds);
        }

        private string? Run(ClaimWorld world)
        {
            var shop = new SimulatedShop(world.Loop) { NeverRemovesLiveNodes = true };
            var broadcast = new SimulatedBroadcast(world.Loop, () => shop.IsOpen);
            world.Application = shop.AddTo;
            world.Application += broadcast.AddTo;
            world.Start(hosts: 3).TrustWorkers().Start(hosts: 4);
            shop.Open();
            world.Until(() => shop.Completed > 0);
            foreach (int step in Kept)
            {
                var random = new SeededRandom(Seed, (ulong)step + 1);
                shop.Open();
                for (int left = 1 + random.Next(2); left > 0; left--)
                {
                    var fault = (Fault)random.Next(Enum.GetValues<Fault>().Length);
                    world.CountEffect(fault);
                    shop.WasClockSet |= fault == Fault.SetClock;
                    Cause(world, shop, fault, random);
                }

                world.Network.StopFaults();
                world.PowerOnAll();
                world.RunFor(8 * random.NextDouble());
            }

            shop.Close();
            string? problem = "the time has not passed";
            for (int i = 0; i < 60 && problem is not null; i++)
            {
                world.RunFor(10);
                problem = world.Leader.Node.Manager is null
                    ? "there is no leader"
                    : shop.FindProblem(world.State) ?? broadcast.FindProblem();
            }

            return shop.Violation ?? broadcast.Violation ?? problem;
        }
    }
}

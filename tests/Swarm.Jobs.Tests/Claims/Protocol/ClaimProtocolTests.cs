// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Testing;

namespace Swarm.Jobs.Tests;

/// <summary>
/// Runs <see cref="SimulatedShop"/> in a <see cref="ProtocolWorld"/>. Faults overlap, and each lasts about as long as a lease.
/// </summary>
public sealed class ClaimProtocolTests
{
    private enum Fault
    {
        Kill,
        Restart,
        Replace,
        Isolate,
        CutOneWay,
        Pause,
        SetClock,
        Election,
        KillLeader,
        NoQuorum,
        Resets,
        LateMessages,
    }

    [Fact]
    public void RandomFaults_BreakNoPromise() =>
        SimulatedScenarios.AssertPass<Fault>(fast: 50, all: 2_000, static seed => new ProtocolScenario(seed, [0, 1, 2, 3]), 364);

    private sealed record ProtocolScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
    {
        public override string Name => "claim-protocol";

        public override SimulatedResult Run(bool keepsLogs = false)
        {
            var world = new ProtocolWorld(Seed, keepsLogs);
            var effects = new Dictionary<string, int>();
            string? error;
            try
            {
                error = Run(world, effects);
            }
            catch (Exception e)
            {
                error = e.ToString();
            }

            return new SimulatedResult(error, string.Join('\n', world.Log), effects);
        }

        private static void Cause(ProtocolWorld world, Fault fault, SeededRandom random, TimeSpan duration)
        {
            int index = random.Next(world.Hosts.Length);
            SimulatedHost host = world.Hosts[index].Process;
            (SimulatedHost any, SimulatedHost other) = random.Next(3) == 0 ? (world.Leader.Host, host) : (host, world.Leader.Host);
            world.Log.Add($"{world.Loop.Now:HH:mm:ss.fff} - {fault} {host.Name} or {any.Name}, {duration.TotalSeconds:0.0} s");
            switch (fault)
            {
                case Fault.Kill:
                    host.Crash();
                    world.After(duration, () => RestartEnded(world));
                    break;
                case Fault.Restart:
                    world.Hosts[index].BeginStop();
                    world.After(duration, () => RestartEnded(world));
                    break;
                case Fault.Replace:
                    world.After(duration / 4, world.Hosts[index].BeginStop);
                    world.Hosts[index] = world.StartNew();
                    break;
                case Fault.Isolate:
                    world.Network.Isolate(host.Name);
                    world.After(duration, world.Network.Heal);
                    break;
                case Fault.CutOneWay:
                    world.Network.CutOneWay(any.Name, other.Name);
                    world.After(duration, world.Network.Heal);
                    break;
                case Fault.Pause when !any.Crashed && any.PausedUntil <= world.Loop.Now:
                    any.Pause(duration);
                    break;
                case Fault.SetClock:
                    world.Shop.WasClockSet = true;
                    any.ClockOffset = TimeSpan.FromSeconds(Math.Pow(duration.TotalSeconds - 6, 7));
                    break;
                case Fault.Election:
                    world.Elect(duration / 20);
                    break;
                case Fault.KillLeader:
                    world.Leader.Host.Crash();
                    world.Elect(duration / 4);
                    break;
                case Fault.NoQuorum:
                    world.Elect(duration);
                    break;
                case Fault.Resets:
                    world.Network.Options.ResetProbability = 0.2;
                    world.After(duration, () => world.Network.Options.ResetProbability = 0);
                    break;
                case Fault.LateMessages:
                    world.Network.Options.LossProbability = 0.3;
                    world.After(duration, () => world.Network.Options.LossProbability = 0);
                    break;
            }
        }

        private static void NoteHolders(ProtocolWorld world)
        {
            world.Shop.RecordHolders(world.Leader.Writer.Committed);
            world.After(TimeSpan.FromSeconds(1), () => NoteHolders(world));
        }

        private static void RestartEnded(ProtocolWorld world)
        {
            for (int i = 0; i < world.Hosts.Length; i++)
            {
                if (world.Hosts[i].Process is { Crashed: true } ended)
                {
                    world.Hosts[i] = world.Start(ended.Name);
                }
            }
        }

        private string? Run(ProtocolWorld world, Dictionary<string, int> effects)
        {
            world.Shop.Open();
            NoteHolders(world);
            world.Loop.RunFor(TimeSpan.FromSeconds(2));
            DateTimeOffset end = world.Loop.Now;
            foreach (int step in Kept)
            {
                var random = new SeededRandom(Seed, (ulong)step + 1);
                world.Loop.RunFor(random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(6)));
                var fault = (Fault)random.Next(Enum.GetValues<Fault>().Length);
                TimeSpan duration = random.NextTimeSpan(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(12));
                effects[$"{fault}"] = effects.GetValueOrDefault($"{fault}") + 1;
                Cause(world, fault, random, duration);
                end = world.Loop.Now + duration > end ? world.Loop.Now + duration : end;
            }

            world.Loop.RunFor(end - world.Loop.Now);
            world.Shop.Close();
            string? problem = "the time has not passed";
            for (int i = 0; i < 300 && problem is not null; i++)
            {
                RestartEnded(world);
                world.Loop.RunFor(TimeSpan.FromSeconds(2));
                problem = world.Shop.FindProblem(world.Leader.Writer.Committed);
            }

            effects["completed jobs"] = world.Shop.Completed;
            return world.Shop.Violation ?? problem;
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Hosting.Tests.Rollouts;

internal enum RolloutAction
{
    Restart,
    NewVersion,
    NewVersionWithFullSurge,
    VersionThatCrashes,
    Undo,
    Scale,
    DeletePod,
    DeleteTwoPods,

    // The remaining actions are unplanned.
    KillPod,
    KillPodThatStops,
    KillAllPods,
    CrashProgram,
    Isolate,
    Pause,
    SetClock,
    LoseMessages,
    Heal,
}

/// <summary>Randomly replaces, adds and removes hosts in a <see cref="RolloutRules"/> while injecting faults.</summary>
internal sealed record RolloutScenario(ulong Seed, IReadOnlyList<int> Kept) : Scenario(Seed, Kept)
{
    private const int Actions = 4;
    private const ulong ActionStream = 1;

    public RolloutScenario(ulong seed)
        : this(seed, [.. Enumerable.Range(0, Actions)]) { }

    public override string Name => "rollouts";

    public override SimulatedResult Run(bool keepsLogs = false)
    {
        var random = new SeededRandom(Seed, ActionStream);
        var world = new RolloutRules(Seed, keepsLogs) { WaitsForRemovals = Seed % 5 == 0 };
        using SimulatedPlatform platform = world.Platform;
        platform.HasVolumes = random.Next(5) == 0;
        bool hasFaults = random.Next(4) > 0;
        platform.Replicas = Pick(random, 3, 3, 3, 4, 5);
        platform.DnsCacheTime = TimeSpan.FromSeconds(Pick(random, 0, 5, 5, 30));
        platform.TickInterval = TimeSpan.FromMilliseconds(Pick(random, 100, 300, 300));
        platform.Network.Options.MaxDelay = TimeSpan.FromMilliseconds(Pick(random, 1, 5, 30));

        // Each action has its own generator, so leaving one out does not change the others.
        SeededRandom[] choices = [.. Enumerable.Range(0, Actions).Select(_ => random.Fork())];
        List<PodTemplate> templates = [platform.Template];
        string? error = null;
        try
        {
            world.Until(() => platform.IsRolledOut, "the first pods become ready");
            foreach (SeededRandom choice in Kept.Select(index => choices[index]))
            {
                RolloutAction action = Choose(choice, hasFaults);
                platform.Note($"- {action}");
                platform.CountEffect(action);
                world.Shop.Open();
                Execute(world, action, choice, templates);

                // Many bugs appear only when two events nearly coincide.
                world.RunFor(choice.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(Pick(choice, 0.5, 5, 20))));
            }

            platform.Template = templates.FindLast(static template => !template.CrashesAtStart)!;
            world.Settle();
            platform.Effects["runs with a lost majority"] = world.WasRecovered ? 1 : 0;
        }
        catch (Exception e)
        {
            error = e is InvariantViolationException ? e.Message : e.ToString();
        }

        return new SimulatedResult(error, platform.History, platform.Effects);
    }

    private static T Pick<T>(SeededRandom random, params T[] choices) => choices[random.Next(choices.Length)];

    private static RolloutAction Choose(SeededRandom random, bool hasFaults)
    {
        IEnumerable<RolloutAction> possible = Enum.GetValues<RolloutAction>().Where(action => hasFaults || action < RolloutAction.KillPod);
        RolloutAction action = Pick(random, [.. possible, RolloutAction.Scale, RolloutAction.Scale]);
        return action == RolloutAction.KillAllPods && random.Next(4) > 0 ? RolloutAction.KillPod : action;
    }

    private static void Execute(RolloutRules world, RolloutAction action, SeededRandom random, List<PodTemplate> templates)
    {
        SimulatedPlatform platform = world.Platform;
        SimulatedPod[] running = [.. platform.Pods.Where(static pod => pod.Runs)];
        if (running.Length == 0)
        {
            return;
        }

        SimulatedPod pod = random.Next(3) == 0 ? world.Leader ?? running[0] : Pick(random, running);
        switch (action)
        {
            case RolloutAction.Undo:
                templates.Add(templates[Math.Max(0, templates.Count - 2)]);
                platform.Template = templates[^1];
                break;
            case < RolloutAction.Undo:
                int version = action == RolloutAction.Restart ? platform.Template.Version : templates.Max(static t => t.Version) + 1;
                templates.Add(new PodTemplate(templates.Count + 1, version, action == RolloutAction.VersionThatCrashes));
                platform.Template = templates[^1];
                platform.MaxSurge = action == RolloutAction.NewVersionWithFullSurge ? 1 : 0.25;
                break;
            case RolloutAction.Scale:
                platform.Replicas = platform.HasVolumes ? Pick(random, 3, 4, 5) : Pick(random, 1, 1, 2, 3, 3, 4, 5, 7);
                break;
            case RolloutAction.DeletePod:
                platform.Delete(pod);
                break;
            case RolloutAction.DeleteTwoPods:
                platform.Delete(pod);
                platform.Delete(running[(Array.IndexOf(running, pod) + 1) % running.Length]);
                break;
            case RolloutAction.Heal:
                platform.StopFaults();
                break;
            default:
                CauseFault(world, action, pod, random);
                world.OnFault();
                break;
        }
    }

    private static void CauseFault(RolloutRules world, RolloutAction action, SimulatedPod pod, SeededRandom random)
    {
        SimulatedPlatform platform = world.Platform;
        platform.Note($"  of {pod.Name}");
        switch (action)
        {
            case RolloutAction.KillPod:
                platform.Destroy(pod, silently: random.Next(2) == 0);
                break;
            case RolloutAction.KillPodThatStops:
                platform.Delete(pod);
                world.Loop.RunFor(random.NextTimeSpan(TimeSpan.Zero, TimeSpan.FromSeconds(Pick(random, 0.05, 0.5))));
                platform.Destroy(pod, silently: random.Next(2) == 0);
                break;
            case RolloutAction.KillAllPods:
                platform.Pods.ToList().ForEach(each => platform.Destroy(each, silently: true));
                break;
            case RolloutAction.CrashProgram:
                platform.Crash(pod, keepsDirectory: random.Next(2) == 0);
                break;
            case RolloutAction.Isolate:
                platform.Isolate(pod);
                break;
            case RolloutAction.Pause when pod.Host.PausedUntil > world.Loop.Now:
                break;
            case RolloutAction.Pause:
                pod.Host.Pause(random.NextTimeSpan(TimeSpan.FromMilliseconds(1), TimeSpan.FromSeconds(Pick(random, 4, 40))));
                break;
            case RolloutAction.SetClock:
                world.Shop.WasClockSet = true;
                pod.ClockOffset = TimeSpan.FromMinutes(Pick(random, -3_000, -5, -0.2, 0.2, 5, 3_000, 300_000));
                break;
            default:
                platform.Network.Options.LossProbability = 0.002;
                platform.Network.Options.ResetProbability = 0.002;
                break;
        }
    }
}

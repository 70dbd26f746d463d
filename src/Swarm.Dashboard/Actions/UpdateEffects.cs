// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core;
using Swarm.Dashboard.Rows;
using Action = Swarm.Api.UpdateConfig.Types.FailureAction;

namespace Swarm.Dashboard.Actions;

/// <summary>Describes how an update will replace a service's tasks.</summary>
internal static class UpdateEffects
{
    /// <summary>Adds the effects and risks of an update to the given lists.</summary>
    /// <param name="name">The service name.</param>
    /// <param name="config">The update or rollback settings, or null for the defaults.</param>
    /// <param name="scope">The tasks to replace and to keep.</param>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="warnings">Receives the risks.</param>
    public static void Add(string name, UpdateConfig? config, UpdateScope scope, List<string> effects, List<string> warnings)
    {
        if (scope.Replaced > 0)
        {
            AddReplacements(name, config, scope, effects, warnings);
        }

        string? kept = (scope.Replaced, scope.Kept) switch
        {
            (0, 0) when scope.Held > 0 => null,
            (0, 0) => $"{name} has no tasks, so nothing will restart.",
            (0, _) => "No task is replaced, because none needs different settings.",
            (_, 0) => null,
            _ => $"Keeps {PhraseFormatter.Count(scope.Kept, "task")} whose settings already match.",
        };
        if (kept is not null)
        {
            effects.Add(kept);
        }

        if (scope.Held > 0)
        {
            effects.Add($"Leaves {PhraseFormatter.Count(scope.Held, "task")} on paused nodes unchanged until you activate them.");
        }

        if (scope.Abandoned > 0)
        {
            effects.Add($"Discards {PhraseFormatter.Count(scope.Abandoned, "task")} left over from the unfinished update.");
        }
    }

    private static void AddReplacements(string name, UpdateConfig? config, UpdateScope scope, List<string> effects, List<string> warnings)
    {
        int tasks = scope.Replaced;
        ulong parallelism = config?.Parallelism ?? 1;
        bool isAtOnce = parallelism == 0 || parallelism >= (ulong)tasks;
        bool startsFirst = config?.Order == UpdateConfig.Types.UpdateOrder.StartFirst;
        TimeSpan delay = (config?.Delay).OrDefault(TimeSpan.Zero);
        string pace;
        if (tasks == 1)
        {
            pace = "";
        }
        else if (isAtOnce)
        {
            pace = ", all at once";
        }
        else
        {
            pace = string.Create(CultureInfo.InvariantCulture, $", {parallelism} at a time");
        }

        string pause =
            delay > TimeSpan.Zero && !isAtOnce
                ? string.Create(CultureInfo.InvariantCulture, $", with a delay of {delay.TotalSeconds:0.###} s")
                : "";
        effects.Add($"Replaces {(scope.MayStall ? "up to " : "")}{PhraseFormatter.Count(tasks, "task")}{pace}{pause}.");
        effects.Add(startsFirst ? "Each new task starts before its old task stops." : "Each old task stops before its new task starts.");
        effects.Add(
            (config?.FailureAction ?? Action.Pause) switch
            {
                Action.Continue => "If new tasks fail, the update continues.",
                Action.Rollback => "If new tasks fail, the update is rolled back automatically.",
                _ => "If new tasks fail, the update pauses and the remaining tasks are left unchanged.",
            }
        );
        if (isAtOnce && !startsFirst && scope.StopsAll)
        {
            warnings.Add($"{name} will briefly have no running tasks.");
        }
    }
}

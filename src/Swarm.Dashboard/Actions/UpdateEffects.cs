// SPDX-License-Identifier: Apache-2.0
using System.Globalization;
using Swarm.Api;
using Swarm.Core;
using Action = Swarm.Api.UpdateConfig.Types.FailureAction;

namespace Swarm.Dashboard.Actions;

/// <summary>Describes how an update will replace a service's tasks.</summary>
internal static class UpdateEffects
{
    /// <summary>Adds the effects and risks of an update to the given lists.</summary>
    /// <param name="name">The service name.</param>
    /// <param name="config">The update or rollback settings, or null for the defaults.</param>
    /// <param name="tasks">The number of tasks to replace.</param>
    /// <param name="effects">Receives the effects.</param>
    /// <param name="warnings">Receives the risks.</param>
    public static void Add(string name, UpdateConfig? config, int tasks, List<string> effects, List<string> warnings)
    {
        if (tasks == 0)
        {
            effects.Add($"{name} has no tasks, so nothing will restart.");
            return;
        }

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
        effects.Add($"Replaces {PhraseFormatter.Count(tasks, "task")}{pace}{pause}.");
        effects.Add(startsFirst ? "Each new task starts before its old task stops." : "Each old task stops before its new task starts.");
        effects.Add(
            (config?.FailureAction ?? Action.Pause) switch
            {
                Action.Continue => "If new tasks fail, the update continues.",
                Action.Rollback => "If new tasks fail, the update is rolled back automatically.",
                _ => "If new tasks fail, the update pauses and the remaining tasks are left unchanged.",
            }
        );
        if (isAtOnce && !startsFirst)
        {
            warnings.Add($"{name} will briefly have no running tasks.");
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
namespace Swarm.Scheduler;

/// <summary>Checks a list of placement plugins, so that a mistake in a host program is found when it starts.</summary>
internal static class PluginRules
{
    private const int MaxName = 63;

    /// <summary>Gets the first error in a list of plugins. Null if there is none.</summary>
    public static string? FindError(IReadOnlyList<IPlacementPlugin> plugins)
    {
        HashSet<string> names = ["ready", "described"];
        foreach (IPlacementPlugin plugin in plugins)
        {
            string type = plugin.GetType().Name;
            if (!IsName(plugin.Name))
            {
                return $"the plugin {type} has the name \"{plugin.Name}\"; use 1 to {MaxName} lower-case letters, digits and hyphens";
            }

            if (!names.Add(plugin.Name))
            {
                return $"another plugin already has the name \"{plugin.Name}\" of {type}; give each plugin a different name";
            }

            if (plugin is not (IFilterPlugin or IScorePlugin or IReservePlugin))
            {
                return $"the plugin {type} has no effect; implement IFilterPlugin, IScorePlugin or IReservePlugin";
            }

            if (plugin is IScorePlugin { Weight: < 1 or > IScorePlugin.MaxWeight } score)
            {
                return $"the plugin {type} has the weight {score.Weight}; use a weight from 1 to {IScorePlugin.MaxWeight}";
            }
        }

        return null;
    }

    private static bool IsName(string? name) =>
        name is { Length: > 0 and <= MaxName } && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c == '-');
}

// SPDX-License-Identifier: Apache-2.0
using System.Runtime.CompilerServices;

namespace Swarm.Scheduler;

/// <summary>A plugin's properties, read once when it is first validated, so that no getter can throw in the middle of scheduling.</summary>
internal sealed record PluginProperties(string Name, int Weight, QueueingHint[] Hints)
{
    private static readonly ConditionalWeakTable<IPlacementPlugin, PluginProperties> Known = [];

    /// <exception cref="ArgumentException">A getter threw, or the hints contain null.</exception>
    public static PluginProperties Of(IPlacementPlugin plugin) => Known.GetValue(plugin, Read);

    private static PluginProperties Read(IPlacementPlugin plugin)
    {
        try
        {
            IReadOnlyList<QueueingHint>? hints = plugin is IFilterPlugin filter ? filter.QueueingHints : [];
            if (hints is null || hints.Any(static hint => hint is null))
            {
                throw new InvalidOperationException("QueueingHints must not be null or contain null.");
            }

            return new PluginProperties(plugin.Name, (plugin as IScorePlugin)?.Weight ?? 1, [.. hints]);
        }
        catch (Exception e)
        {
            throw new ArgumentException($"cannot read the properties of the placement plugin {plugin.GetType().Name}: {e.Message}", e);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Runtime;

namespace Swarm.Agent.Nodes;

/// <summary>Merges the node descriptions from multiple executors.</summary>
internal static class NodeDescriptions
{
    /// <summary>
    /// Merges descriptions, taking the first available host name, platform, engine version, CPU and memory values. The container executor's
    /// platform takes precedence because it determines image selection. Plugins, labels and generic resources are combined; for each
    /// resource kind, the first description wins. Plugins are sorted by type and name.
    /// </summary>
    /// <param name="descriptions">The descriptions, in order of precedence. They are not modified.</param>
    /// <returns>A new description.</returns>
    public static NodeDescription Merge(IEnumerable<NodeDescription> descriptions)
    {
        ArgumentNullException.ThrowIfNull(descriptions);
        var result = new NodeDescription { Resources = new Resources(), Engine = new EngineDescription() };
        var plugins = new SortedSet<(string Type, string Name)>(Comparer<(string Type, string Name)>.Create(ComparePlugins));
        bool hasContainerPlatform = false;
        foreach (NodeDescription part in descriptions)
        {
            result.Hostname = FirstOf(result.Hostname, part.Hostname);
            if (part.Platform is { } platform)
            {
                bool isOfContainers = part.Engine?.Plugins.Contains(RuntimePlugins.Describe(RuntimePlugins.Docker)) == true;
                result.Platform = result.Platform is null || (isOfContainers && !hasContainerPlatform) ? platform.Clone() : result.Platform;
                hasContainerPlatform |= isOfContainers;
            }

            result.TlsInfo ??= part.TlsInfo?.Clone();
            MergeResources(result.Resources, part.Resources);
            result.CsiInfo.AddRange(part.CsiInfo.Select(static info => info.Clone()));
            if (part.Engine is not { } engine)
            {
                continue;
            }

            result.Engine.EngineVersion = FirstOf(result.Engine.EngineVersion, engine.EngineVersion);
            foreach ((string key, string value) in engine.Labels)
            {
                result.Engine.Labels.TryAdd(key, value);
            }

            plugins.UnionWith(engine.Plugins.Select(static plugin => (plugin.Type, plugin.Name)));
        }

        result.Engine.Plugins.AddRange(plugins.Select(static p => new PluginDescription { Type = p.Type, Name = p.Name }));
        return result;
    }

    private static int ComparePlugins((string Type, string Name) a, (string Type, string Name) b)
    {
        int byType = string.CompareOrdinal(a.Type, b.Type);
        return byType != 0 ? byType : string.CompareOrdinal(a.Name, b.Name);
    }

    private static string FirstOf(string first, string otherwise) => first.Length > 0 ? first : otherwise;

    private static void MergeResources(Resources into, Resources? from)
    {
        if (from is null)
        {
            return;
        }

        into.NanoCpus = into.NanoCpus != 0 ? into.NanoCpus : from.NanoCpus;
        into.MemoryBytes = into.MemoryBytes != 0 ? into.MemoryBytes : from.MemoryBytes;
        HashSet<string> known = [.. into.Generic.Select(KindOf)];
        into.Generic.AddRange(
            from.Generic.Where(resource => !known.Contains(KindOf(resource))).Select(static resource => resource.Clone())
        );
    }

    private static string KindOf(GenericResource resource) => resource.NamedResourceSpec?.Kind ?? resource.DiscreteResourceSpec?.Kind ?? "";
}

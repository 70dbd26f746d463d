// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;

namespace Swarm.Core.Internal;

/// <summary>
/// Fills gaps in a node's description from the previous one until all of its components have reported. Otherwise, a node that starts while
/// its container engine is unresponsive would appear to have no CPUs or memory and would lose its tasks. Thread-safe.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LastDescription
{
    // Capabilities must outlast an engine outage, or the tasks that require them would be evicted.
    internal const string CapabilityPrefix = "swarm.ext.v1.can.";

    /// <summary>Gets whether a node's resources, engine labels and plugins are known.</summary>
    /// <param name="description">The description, or null.</param>
    /// <returns>
    /// False if there is no description, or if a missing engine version shows that the container engine has not responded yet.
    /// </returns>
    public static bool IsComplete(this NodeDescription? description) =>
        description is { Engine: { } engine }
            ? engine.EngineVersion.Length > 0
                || !engine.Plugins.Any(static p => p is { Type: RuntimeNames.PluginType, Name: RuntimeNames.Docker })
            : description?.Resources is not null;

    /// <summary>Fills in missing values from the node's previous description.</summary>
    /// <param name="description">The new description, which is not modified.</param>
    /// <param name="last">The previous description, if any.</param>
    /// <returns>A merged copy. Runtimes, problems and programs are never carried over, because the node can always report them.</returns>
    public static NodeDescription Complete(this NodeDescription description, NodeDescription? last)
    {
        ArgumentNullException.ThrowIfNull(description);
        NodeDescription result = description.Clone();
        if (last is null)
        {
            return result;
        }

        result.Hostname = result.Hostname.Length > 0 ? result.Hostname : last.Hostname;
        result.Platform ??= last.Platform?.Clone();
        result.CsiInfo.AddRange(last.CsiInfo.Where(old => result.CsiInfo.All(i => i.PluginName != old.PluginName)).ToList());
        if (last.Resources is { } resources)
        {
            result.Resources ??= new Resources();
            Complete(result.Resources, resources);
        }

        if (last.Engine is { } engine)
        {
            result.Engine ??= new EngineDescription();
            Complete(result.Engine, engine);
        }

        return result;
    }

    private static void Complete(Resources result, Resources last)
    {
        result.NanoCpus = result.NanoCpus != 0 ? result.NanoCpus : last.NanoCpus;
        result.MemoryBytes = result.MemoryBytes != 0 ? result.MemoryBytes : last.MemoryBytes;
        HashSet<string> known = [.. result.Generic.Select(KindOf)];
        result.Generic.AddRange(last.Generic.Where(resource => !known.Contains(KindOf(resource))));
    }

    private static void Complete(EngineDescription result, EngineDescription last)
    {
        result.EngineVersion = result.EngineVersion.Length > 0 ? result.EngineVersion : last.EngineVersion;
        result.Plugins.AddRange(last.Plugins.Where(p => p.Type != RuntimeNames.PluginType && !result.Plugins.Contains(p)).ToList());
        foreach ((string key, string value) in last.Labels.Where(static label => IsEngineOrNetworkLabel(label.Key)))
        {
            result.Labels.TryAdd(key, value);
        }
    }

    private static bool IsEngineOrNetworkLabel(string label) =>
        !label.StartsWith("swarm.ext.v1.", StringComparison.Ordinal)
        || label.StartsWith(CapabilityPrefix, StringComparison.Ordinal)
        || label
            is DataPath.AddressLabel
                or DockerWorkers.GossipLabel
                or EngineVolumes.Label
                or EngineVolumes.IdentitiesLabel
                or EngineVolumes.EngineIdLabel;

    private static string KindOf(GenericResource resource) => resource.NamedResourceSpec?.Kind ?? resource.DiscreteResourceSpec?.Kind ?? "";
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Decides how far the description that a node reports can be relied on. Thread-safe.</summary>
/// <remarks>
/// <para>Gaps are filled from the previous description until all of the node's components have reported. Otherwise, a node that starts
/// while its container engine is unresponsive would appear to have no CPUs or memory and would lose its tasks.</para>
/// <para>Managers flag a duplicate host name with <see cref="HostnameOwnerLabel"/>, so that a node cannot claim another node's name and
/// receive its tasks and secrets. An operator can override this with <see cref="ConfirmedHostnameLabel"/>, which nodes cannot
/// change.</para>
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class NodeReports
{
    // Capabilities must outlast an engine outage, or the tasks that require them would be evicted.
    internal const string CapabilityPrefix = "swarm.ext.v1.can.";

    /// <summary>The engine label that marks a host name as belonging to another node. Its value starts with that node's ID.</summary>
    public const string HostnameOwnerLabel = "swarm.ext.v1.hostname-owner";

    /// <summary>The node label that an operator sets to the host name to confirm it.</summary>
    internal const string ConfirmedHostnameLabel = "swarm.ext.v1.hostname";

    /// <summary>Gets whether a node's resources, engine labels and plugins are known.</summary>
    /// <param name="description">The description, or null.</param>
    /// <returns>
    /// False if there is no description, or if a missing engine version shows that the container engine has not responded yet.
    /// </returns>
    public static bool IsComplete(this NodeDescription? description) =>
        description?.Engine is { } engine
            ? engine.EngineVersion.Length > 0
                || !engine.Plugins.Any(static p => p.Type == RuntimeNames.PluginType && p.Name == RuntimeNames.Docker)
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

    /// <summary>Gets the host name that placement constraints use.</summary>
    /// <returns>The host name, or an empty string if it is missing or belongs to another node.</returns>
    public static string GetConfirmedHostname(this Node node) => GetHostnameOwner(node).Length == 0 ? node.Description?.Hostname ?? "" : "";

    /// <summary>Explains why the <c>node.hostname</c> constraint ignores a node's host name.</summary>
    /// <returns>A human-readable reason, or an empty string if the name is accepted.</returns>
    public static string GetHostnameProblem(this Node node) =>
        GetHostnameOwner(node) is { Length: > 0 } owner
            ? $"its host name belongs to node {owner}, so node.hostname does not match it. If this machine replaces that node, "
                + "remove that node. Otherwise, rename this machine, or confirm the name with "
                + $"\"swarmctl node update {node.Id} --label-add {ConfirmedHostnameLabel}={node.Description.Hostname}\" "
                + "(in C#: Nodes.UpdateAsync)"
            : "";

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
            is ReportedAddress.DataPathLabel
                or DockerWorkers.GossipLabel
                or EngineVolumes.Label
                or EngineVolumes.IdentitiesLabel
                or EngineVolumes.EngineIdLabel;

    private static string KindOf(GenericResource resource) => resource.NamedResourceSpec?.Kind ?? resource.DiscreteResourceSpec?.Kind ?? "";

    private static string GetHostnameOwner(Node node)
    {
        string name = node.Description?.Hostname ?? "";
        bool isConfirmed =
            node.Spec?.Annotations?.Labels.TryGetValue(ConfirmedHostnameLabel, out string? confirmed) == true
            && string.Equals(confirmed, name, StringComparison.OrdinalIgnoreCase);
        return !isConfirmed && node.Description?.Engine?.Labels.TryGetValue(HostnameOwnerLabel, out string? owner) == true
            ? owner.Split(' ')[0]
            : "";
    }
}

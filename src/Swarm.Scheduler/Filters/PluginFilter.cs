// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes that list the runtime and the volume, network and log drivers of the task as plugins.</summary>
internal sealed class PluginFilter : IFilterPlugin
{
    /// <inheritdoc/>
    public string Name => "plugins";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Plugins)];

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return context.Requirements.Drivers.AreOn(node.Node) ? null : "missing plugin";
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes)
    {
        ArgumentNullException.ThrowIfNull(context);
        return AddMissing(context, Rejections.Describe(reason, nodes));
    }

    internal static string AddMissing(PlacementContext context, string reason) =>
        $"{reason}: {context.Requirements.Drivers.DescribeMissing()}";
}

/// <summary>The runtime of a task, and its drivers for volumes, networks and logs. Nodes list them as plugins.</summary>
internal sealed class RequiredDrivers
{
    private readonly List<(string Type, string Name)> _drivers = [];
    private readonly string _logDriver;
    private readonly string _runtime;
    private readonly bool _isContainer;

    public RequiredDrivers(ClusterTask task)
    {
        TaskSpec? spec = task.Spec;
        _isContainer = spec?.RuntimeCase != TaskSpec.RuntimeOneofCase.Generic;
        _runtime = _isContainer ? RuntimeNames.Docker : spec!.Generic.Kind;
        _logDriver = (task.LogDriver ?? spec?.LogDriver)?.Name ?? "";
        _logDriver = _logDriver == "none" ? "" : _logDriver;
        foreach (Mount mount in spec?.Container?.Mounts ?? [])
        {
            // Every engine has the volume driver "local".
            if (mount.Type == Mount.Types.Type.Volume && mount.VolumeOptions?.DriverConfig?.Name is { Length: > 0 } volume and not "local")
            {
                _drivers.Add(("Volume", volume));
            }
        }

        foreach (NetworkAttachment attachment in task.Networks)
        {
            // Most networks have the same driver.
            if (
                attachment.Network?.DriverState?.Name is { Length: > 0 } network
                && !_drivers.Contains((NetworkDrivers.PluginType, network))
            )
            {
                _drivers.Add((NetworkDrivers.PluginType, network));
            }
        }
    }

    /// <summary>Whether a node lists all of them.</summary>
    public bool AreOn(Node node)
    {
        if (node.Description?.Engine is not { } engine)
        {
            // The node does not report its plugins. Assume that it can only run containers.
            return _isContainer;
        }

        RepeatedField<PluginDescription> plugins = engine.Plugins;
        bool runs = Lists(plugins, RuntimeNames.PluginType, _runtime) || (_isContainer && !ListsAny(plugins, RuntimeNames.PluginType));
        bool logs = _logDriver.Length == 0 || Lists(plugins, "Log", _logDriver) || !ListsAny(plugins, "Log");
        return runs && logs && AreListed(plugins);
    }

    /// <summary>Describes all that a node can lack. Each node can lack a different driver.</summary>
    public string DescribeMissing()
    {
        // The docker command shows only the start of this text. So the drivers that nodes often lack come first.
        IEnumerable<string> missing =
        [
            .. _drivers.Select(static d => $"no {d.Type.ToLowerInvariant()} driver {d.Name}"),
            $"no executor for runtime {_runtime}",
        ];
        return string.Join(" or ", _logDriver.Length > 0 ? missing.Prepend($"no log driver {_logDriver}") : missing);
    }

    private bool AreListed(RepeatedField<PluginDescription> plugins)
    {
        foreach ((string type, string name) in _drivers)
        {
            if (!Lists(plugins, type, name))
            {
                return false;
            }
        }

        return true;
    }

    // These methods run for each node and task. They use indexes, because an enumerator of a repeated field allocates memory.
    private static bool ListsAny(RepeatedField<PluginDescription> plugins, string type)
    {
        for (int i = 0; i < plugins.Count; i++)
        {
            if (plugins[i].Type == type)
            {
                return true;
            }
        }

        return false;
    }

    private static bool Lists(RepeatedField<PluginDescription> plugins, string type, string name)
    {
        for (int i = 0; i < plugins.Count; i++)
        {
            if (plugins[i].Type == type && WithoutLatest(plugins[i].Name).SequenceEqual(WithoutLatest(name)))
            {
                return true;
            }
        }

        return false;
    }

    // As in image names, no tag means "latest".
    private static ReadOnlySpan<char> WithoutLatest(string name) =>
        name.EndsWith(":latest", StringComparison.Ordinal) ? name.AsSpan(0, name.Length - ":latest".Length) : name;
}

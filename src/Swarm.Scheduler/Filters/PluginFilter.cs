// SPDX-License-Identifier: Apache-2.0
using Google.Protobuf.Collections;
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;

namespace Swarm.Scheduler;

/// <summary>Accepts nodes that advertise the task's runtime and its volume, network and log drivers.</summary>
internal sealed class PluginFilter : IFilterPlugin, ISharedFilter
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
        return context.Requirements.Drivers.AreAvailableOn(node.Node) ? null : "missing plugin";
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes)
    {
        ArgumentNullException.ThrowIfNull(context);
        return AddMissing(context, Rejections.Describe(reason, nodes));
    }

    internal static string AddMissing(PlacementContext context, string reason) =>
        $"{reason}: {context.Requirements.Drivers.DescribeMissing()}";

    bool ISharedFilter.HaveSameNeeds(PlacementContext a, PlacementContext b) => a.Requirements.Drivers.AreSameAs(b.Requirements.Drivers);
}

/// <summary>The runtime and the volume, network and log drivers that a task requires. Nodes advertise these as plugins.</summary>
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
            // The "local" volume driver is built into every engine.
            string? volumeDriver = mount.VolumeOptions?.DriverConfig?.Name;
            if (mount.Type == Mount.Types.Type.Volume && volumeDriver is not (null or "" or "local"))
            {
                _drivers.Add(("Volume", volumeDriver));
            }
        }

        foreach (NetworkAttachment attachment in task.Networks)
        {
            // Skip duplicates, since most networks use the same driver.
            if (
                attachment.Network?.DriverState?.Name is { Length: > 0 } network
                && !_drivers.Contains((NetworkObjects.DriverPluginType, network))
            )
            {
                _drivers.Add((NetworkObjects.DriverPluginType, network));
            }
        }
    }

    public bool AreSameAs(RequiredDrivers other) =>
        _isContainer == other._isContainer
        && _runtime == other._runtime
        && _logDriver == other._logDriver
        && _drivers.SequenceEqual(other._drivers);

    /// <summary>Determines whether a node advertises the runtime and all required drivers.</summary>
    public bool AreAvailableOn(Node node)
    {
        if (node.Description?.Engine is not { } engine)
        {
            // Assume that a node with no engine description can run only containers.
            return _isContainer;
        }

        RepeatedField<PluginDescription> plugins = engine.Plugins;
        bool runs = Lists(plugins, RuntimeNames.PluginType, _runtime) || (_isContainer && !ListsAny(plugins, RuntimeNames.PluginType));
        bool logs = _logDriver.Length == 0 || Lists(plugins, "Log", _logDriver) || !ListsAny(plugins, "Log");
        return runs && logs && AreListed(plugins);
    }

    /// <summary>Lists everything that might be missing, since different nodes can lack different drivers.</summary>
    public string DescribeMissing()
    {
        // The Docker CLI truncates this message, so list the likeliest culprits first.
        IEnumerable<string> missing =
        [
            .. _drivers.Select(static d => $"no {d.Type.ToLowerInvariant()} driver {d.Name}"),
            $"no executor for runtime {_runtime}",
        ];
        return string.Join(" or ", _logDriver.Length > 0 ? missing.Prepend($"no log driver {_logDriver}") : missing);
    }

    /// <summary>Says what a node lacks and how to provide it, or returns null if it has the task's runtime.</summary>
    public string? FindMissingRuntime(Node node)
    {
        RepeatedField<PluginDescription> plugins = node.Description?.Engine?.Plugins ?? [];
        if (Lists(plugins, RuntimeNames.PluginType, _runtime) || (_isContainer && !ListsAny(plugins, RuntimeNames.PluginType)))
        {
            return null;
        }

        string fix = _runtime switch
        {
            RuntimeNames.Docker => "call UseDockerExecutor(), or run swarmd --executor docker",
            RuntimeNames.Process => "call UseProcessExecutor(), or run swarmd --executor process",
            RuntimeNames.InProcess => "register the work with AddReplicated or UseInProcessExecutor",
            _ => "register one with UseExecutor",
        };
        return $"no executor for runtime {_runtime} ({fix})";
    }

    /// <summary>Says what a node lacks and how to provide it, or returns null if it has all of the task's drivers.</summary>
    public string? FindMissingDriver(Node node)
    {
        if (node.Description?.Engine is not { } engine)
        {
            return null;
        }

        foreach ((string type, string name) in _drivers.Where(d => !Lists(engine.Plugins, d.Type, d.Name)))
        {
            if (type != NetworkObjects.DriverPluginType || name != NetworkObjects.Overlay)
            {
                return DescribePlugin(type, name);
            }

            string cause = engine.Labels.TryGetValue(NodeProblems.NetworkLabel, out string? problem)
                ? problem.TrimEnd('.')
                : "call UseNetworks() and run as root on Linux";
            return $"no cluster networking, which Publish and overlay networks need ({cause}). "
                + "To publish a port without it, use PublishOnHost or mode=host";
        }

        bool logs = _logDriver.Length == 0 || Lists(engine.Plugins, "Log", _logDriver) || !ListsAny(engine.Plugins, "Log");
        return logs ? null : DescribePlugin("Log", _logDriver);

        static string DescribePlugin(string type, string name) =>
            $"no {type.ToLowerInvariant()} driver {name} (install its Docker plugin, or use another driver)";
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

    // Hot path, run per node and task. Use index loops, because enumerating a RepeatedField allocates.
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

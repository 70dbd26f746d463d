// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core.Internal;

namespace Swarm.Core;

/// <content>Nodes, resources, networks and ports.</content>
public sealed partial class ServiceBuilder
{
    /// <summary>Adds a placement constraint. Tasks run only on nodes that satisfy every constraint.</summary>
    /// <param name="expression">KEY==VALUE or KEY!=VALUE, for example <c>node.labels.disk==ssd</c> or <c>node.role==worker</c>.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Constraint(string expression)
    {
        RequiredPlacement.Constraints.Add(expression);
        return this;
    }

    /// <summary>Runs tasks only on the nodes that are reserved under a name. Those nodes run no other tasks.</summary>
    /// <param name="name">Up to 63 letters, digits, '-' and '_'. Null restores the default: only unreserved nodes.</param>
    /// <returns>This builder.</returns>
    /// <remarks>
    /// Reserve a node with its <c>Placement.ReservedFor</c> option, or the node label <c>swarm.ext.v1.reserved</c>. The label takes
    /// precedence over the option. A reserved worker forwards ingress ports only while one of its tasks publishes one, and standalone
    /// containers on it can't attach to overlay networks. An application on it that registers shared Data Protection keys or configs is
    /// unhealthy.
    /// </remarks>
    /// <exception cref="SwarmException">InvalidArgument: the name is invalid.</exception>
    public ServiceBuilder OnReservedNodes(string? name)
    {
        SwarmException.Require(
            name is null || ReservedNodes.IsName(name),
            $"invalid node reservation \"{name}\": use up to 63 letters, digits, '-' and '_'"
        );
        foreach (string old in RequiredPlacement.Constraints.Where(static c => ReservedNodes.FromConstraint(c) is not null).ToArray())
        {
            RequiredPlacement.Constraints.Remove(old);
        }

        return name is null ? this : Constraint($"{ReservedNodes.Key}=={name}");
    }

    /// <summary>
    /// Spreads tasks evenly across the values of a label. Each additional call spreads them within the groups formed by the previous one.
    /// </summary>
    /// <param name="label">A node or engine label, for example <c>node.labels.zone</c>.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the value does not name a node or engine label.</exception>
    public ServiceBuilder SpreadOver(string label)
    {
        RequiredPlacement.Preferences.Add(SpecParser.ParsePreference("spread=" + label));
        return this;
    }

    /// <summary>Sets whether new tasks fill one node before using the next. By default, they are spread across nodes.</summary>
    public ServiceBuilder BinPack(bool enabled = true) => SetLabel(TaskSettings.BinPackLabel, enabled);

    /// <summary>Limits the number of tasks per node.</summary>
    /// <param name="max">The limit, or 0 for unlimited.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The limit is negative.</exception>
    public ServiceBuilder MaxReplicasPerNode(int max)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(max);
        RequiredPlacement.MaxReplicas = (ulong)max;
        return this;
    }

    /// <summary>Reserves resources for each task. Tasks are placed only on nodes with enough unreserved capacity.</summary>
    /// <param name="cpus">The number of CPUs, such as 0.5, from 0.001 to below a million. 0 clears the value, and null keeps it.</param>
    /// <param name="memory">A size such as <c>512m</c> or <c>1g</c>, or null to keep the current value. The minimum is 4 MiB.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the number of CPUs or the memory size is invalid.</exception>
    public ServiceBuilder Reserve(double? cpus = null, string? memory = null)
    {
        SetResources((TaskSpec.Resources ??= new ResourceRequirements()).Reservations ??= new Resources(), cpus, memory);
        return this;
    }

    /// <summary>
    /// Reserves generic resources, such as GPUs, for each task. Nodes advertise them with <c>--generic-node-resources</c>. Tasks receive
    /// the resource names in environment variables, and containers also get access to the devices.
    /// </summary>
    /// <param name="kind">The resource kind, for example <c>gpu</c>.</param>
    /// <param name="count">The number of units per task. The default and minimum is 1.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The count is less than 1.</exception>
    public ServiceBuilder ReserveResource(string kind, int count = 1)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(count, 1);
        Resources reservations = (TaskSpec.Resources ??= new ResourceRequirements()).Reservations ??= new Resources();
        if (reservations.Generic.FirstOrDefault(r => r.DiscreteResourceSpec?.Kind == kind) is { } existing)
        {
            reservations.Generic.Remove(existing);
        }

        reservations.Generic.Add(SpecParser.ToResource(kind, count));
        return this;
    }

    /// <summary>Sets CPU and memory limits for each task.</summary>
    /// <param name="cpus">The number of CPUs, such as 0.5, from 0.001 to below a million. 0 clears the value, and null keeps it.</param>
    /// <param name="memory">A size such as <c>512m</c> or <c>1g</c>, or null to keep the current value. The minimum is 4 MiB.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">InvalidArgument: the number of CPUs or the memory size is invalid.</exception>
    public ServiceBuilder Limit(double? cpus = null, string? memory = null)
    {
        SetResources((TaskSpec.Resources ??= new ResourceRequirements()).Limits ??= new Resources(), cpus, memory);
        return this;
    }

    /// <summary>Connects the tasks to a network.</summary>
    /// <remarks>
    /// <c>none</c> is rejected for processes. It needs no root, and is the same as <c>--network none</c> or Compose's
    /// <c>network_mode: none</c>.
    /// </remarks>
    /// <param name="network">
    /// The network's name or ID. <c>host</c> is the node's own network. <c>none</c> leaves a container with only a loopback interface, and
    /// cannot be combined with other networks or published ports.
    /// </param>
    /// <param name="aliases">Optional additional DNS names for the service on this network.</param>
    /// <returns>This builder.</returns>
    public ServiceBuilder Network(string network, params string[] aliases)
    {
        TaskSpec.Networks.Add(new NetworkAttachmentConfig { Target = network, Aliases = { aliases } });
        return this;
    }

    /// <summary>Publishes a port on every node and load-balances connections across the tasks. Requires an ingress network.</summary>
    /// <param name="published">The port to open on the nodes, or 0 to pick a free port from 30000 to 32767.</param>
    /// <param name="target">The port that the tasks listen on, from 1 to 65535.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">A port is out of range.</exception>
    public ServiceBuilder Publish(int published, int target) => Publish(published, target, new PublishOptions());

    /// <summary>Publishes a port on every node using the specified options.</summary>
    /// <param name="published">The port to open on the nodes, or 0 to pick a free port from 30000 to 32767.</param>
    /// <param name="target">The port that the tasks listen on, from 1 to 65535.</param>
    /// <param name="options">Options such as the host address to bind and whether nodes forward only to local tasks.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">A port is out of range.</exception>
    public ServiceBuilder Publish(int published, int target, PublishOptions options) =>
        Publish(published, target, PortConfig.Types.PublishMode.Ingress, options);

    /// <summary>Publishes a port on each node that runs a task. Connections go only to the local task.</summary>
    /// <param name="published">The port to open on the node, or 0 to pick a free port.</param>
    /// <param name="target">The port that the task listens on, from 1 to 65535.</param>
    /// <returns>This builder.</returns>
    /// <exception cref="ArgumentOutOfRangeException">A port is out of range.</exception>
    public ServiceBuilder PublishOnHost(int published, int target) =>
        Publish(published, target, PortConfig.Types.PublishMode.Host, new PublishOptions());

    /// <summary>Publishes ports specified as a string.</summary>
    /// <param name="text">
    /// Ports, for example <c>30000:80</c> or <c>target=53,published=30053,mode=host,protocol=udp</c>. See
    /// <see cref="SpecParser.ParsePublishedPorts"/>, or <see cref="SpecParser.ParseNamedPorts"/> for values such as <c>web:80/tcp:30000</c>.
    /// </param>
    /// <returns>This builder.</returns>
    /// <exception cref="SwarmException">The syntax is invalid.</exception>
    public ServiceBuilder Publish(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        bool isNamed = text.Length > 0 && char.IsAsciiLetter(text[0]) && !text.Contains('=', StringComparison.Ordinal);
        IEnumerable<PortPublication> ports =
            isNamed || text.Contains(';', StringComparison.Ordinal)
                ? PortText.ParseAll(text).Select(static p => new PortPublication(p, new PublishOptions()))
                : PublishText.Parse(text);
        foreach (PortPublication port in ports)
        {
            port.AddTo(_spec);
        }

        return this;
    }

    private Placement RequiredPlacement => TaskSpec.Placement ??= new Placement();

    private ServiceBuilder Publish(int published, int target, PortConfig.Types.PublishMode mode, PublishOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegative(published);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(published, ushort.MaxValue);
        ArgumentOutOfRangeException.ThrowIfLessThan(target, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(target, ushort.MaxValue);
        var port = new PortConfig
        {
            PublishedPort = (uint)published,
            TargetPort = (uint)target,
            PublishMode = mode,
        };
        new PortPublication(port, options).AddTo(_spec);
        return this;
    }

    private static void SetResources(Resources resources, double? cpus, string? memory)
    {
        // Zero means no limit, so NaN and tiny values must not be converted to it.
        if (cpus is not (null or 0 or (>= 0.001 and < 1_000_000)))
        {
            throw new SwarmException(
                SwarmErrorCode.InvalidArgument,
                FormattableString.Invariant($"{cpus} is not a valid number of CPUs: use at least 0.001 and less than 1000000, such as 0.5")
            );
        }

        resources.NanoCpus = cpus is { } number ? (long)Math.Round(number * 1e9) : resources.NanoCpus;
        resources.MemoryBytes = memory is not null ? SpecParser.ParseBytes(memory) : resources.MemoryBytes;
    }
}

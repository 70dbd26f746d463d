// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Scheduler.Internal;

/// <summary>
/// Accepts nodes with enough free CPU, memory and generic resources for the task's reservations, and reserves the generic resources. Limits
/// are ignored.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class ResourceFilter : IFilterPlugin, IReservePlugin, ISharedFilter
{
    /// <inheritdoc/>
    public string Name => "resources";

    /// <inheritdoc/>
    public IReadOnlyList<QueueingHint> QueueingHints { get; } = [QueueingHint.ForNodes(NodeChangeKinds.Capacity)];

    /// <summary>Checks whether a named generic resource exists on a node and is unreserved.</summary>
    public static bool IsFree(NodeInfo node, NamedGenericResource resource) =>
        node.Node.Description?.Resources?.Generic.Any(r => resource.Equals(r.NamedResourceSpec)) == true
        && !node.IsReserved(resource.Kind, resource.Value);

    /// <inheritdoc/>
    public string? Filter(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        bool enough = true;
        foreach (ResourceShortage resource in context.Requirements.Resources)
        {
            enough &= resource.Check(node);
        }

        return enough ? null : "insufficient resources";
    }

    /// <inheritdoc/>
    public string Explain(PlacementContext context, string reason, int nodes)
    {
        ArgumentNullException.ThrowIfNull(context);
        string text = Rejections.Describe(reason, nodes);
        string details = string.Join(", ", context.Requirements.Resources.Where(static r => r.Nodes > 0).Select(r => r.Explain(nodes)));
        return details.Length == 0 ? text : $"{text}: {details}";
    }

    /// <inheritdoc/>
    public IReadOnlyList<GenericResource> Reserve(PlacementContext context, NodeInfo node)
    {
        ArgumentNullException.ThrowIfNull(context);
        ArgumentNullException.ThrowIfNull(node);
        return node.ChooseGenericResources(context.Task);
    }

    bool ISharedFilter.HaveSameNeeds(PlacementContext a, PlacementContext b) =>
        Equals(a.Task.Spec?.Resources?.Reservations, b.Task.Spec?.Resources?.Reservations);
}

/// <summary>Counts the nodes that lack enough of one requested resource, and explains the shortage.</summary>
/// <param name="name">The resource, for example "memory".</param>
/// <param name="needed">The amount that the task reserves.</param>
/// <param name="free">Gets the amount available on a node.</param>
/// <param name="format">Formats an amount for display.</param>
internal sealed class ResourceShortage(string name, Int128 needed, Func<NodeInfo, Int128> free, Func<Int128, string> format)
{
    private static readonly string[] SizeUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

    private Int128 _maxFree;

    /// <summary>Gets the number of nodes that are short of the resource.</summary>
    public int Nodes { get; private set; }

    public string Name => name;

    public Int128 Needed => needed;

    /// <summary>Gets how much a node would have left after the reservation. A negative value is a shortfall.</summary>
    public Int128 SurplusOn(NodeInfo node) => free(node) - needed;

    /// <summary>Gets all resources that a task reserves.</summary>
    public static ResourceShortage[] Of(ClusterTask task)
    {
        if (task.Spec?.Resources?.Reservations is null)
        {
            return [];
        }

        var resources = new List<ResourceShortage>();
        if (TaskDemands.NanoCpus(task) is > 0 and var nanoCpus)
        {
            resources.Add(new ResourceShortage("CPUs", nanoCpus, static n => n.FreeNanoCpus, FormatCpus));
        }

        if (TaskDemands.MemoryBytes(task) is > 0 and var bytes)
        {
            resources.Add(new ResourceShortage("memory", bytes, static n => n.FreeMemoryBytes, FormatSize));
        }

        foreach ((string kind, Int128 count) in TaskDemands.Generic(task))
        {
            resources.Add(new ResourceShortage(kind, count, n => n.FreeGenericResource(kind), static n => n.ToString()));
        }

        foreach (NamedGenericResource named in TaskDemands.Named(task))
        {
            resources.Add(
                new ResourceShortage(
                    $"{named.Kind}={named.Value}",
                    1,
                    n => ResourceFilter.IsFree(n, named) ? 1 : 0,
                    static n => n.ToString()
                )
            );
        }

        return [.. resources];
    }

    /// <summary>Checks whether a node has enough of the resource.</summary>
    public bool Check(NodeInfo node)
    {
        Int128 amount = free(node);
        if (amount >= needed)
        {
            return true;
        }

        Nodes++;
        _maxFree = amount > _maxFree ? amount : _maxFree;
        return false;
    }

    /// <summary>Explains the shortage. Example: "memory (8 GiB needed, at most 3.5 GiB free)".</summary>
    /// <param name="all">The node count in the enclosing message. This resource's count is shown only if it differs.</param>
    public string Explain(int all) =>
        $"{(Nodes == all ? name : Rejections.Describe(name, Nodes))} "
        + $"({format(needed)} needed, {(_maxFree > 0 ? "at most " + format(_maxFree) : "none")} free)";

    /// <summary>Formats nano-CPUs as a CPU count, such as "1.5".</summary>
    private static string FormatCpus(Int128 nanoCpus) => Round((double)nanoCpus / 1e9);

    /// <summary>Formats a number of bytes. Example: "3.5 GiB".</summary>
    private static string FormatSize(Int128 bytes)
    {
        double value = (double)bytes;
        int unit = 0;
        for (; value >= 1024 && unit < SizeUnits.Length - 1; unit++)
        {
            value /= 1024;
        }

        return $"{Round(value)} {SizeUnits[unit]}";
    }

    // Round coarsely. The message is stored in every pending task, so small load changes should not alter it.
    private static string Round(double value) =>
        value.ToString(
            value switch
            {
                >= 10 => "0",
                >= 1 => "0.#",
                >= 0.01 => "0.##",
                _ => "0.#########",
            },
            CultureInfo.InvariantCulture
        );
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>The labels of a service that control its placement. Thread-safe.</summary>
/// <remarks>
/// SwarmKit's API has no fields for these settings. Managers that do not know the labels keep them. A change applies to new tasks.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PlacementLabels
{
    /// <summary>
    /// The label with the strategy: <c>spread</c> (default) distributes the tasks over the nodes, <c>binpack</c> fills a node before it
    /// uses the next.
    /// </summary>
    public const string Strategy = "swarm.ext.v1.placement-strategy";

    /// <summary>
    /// The label with the priority: a whole number from -1,000 to 1,000, default 0. If several services wait for nodes, the service with
    /// the highest priority is first.
    /// </summary>
    public const string Priority = "swarm.ext.v1.placement-priority";

    /// <summary>The strategy that distributes the tasks over the nodes.</summary>
    public const string Spread = "spread";

    /// <summary>The strategy that fills a node before it uses the next.</summary>
    public const string BinPack = "binpack";

    private const int MaxPriority = 1_000;

    /// <summary>Validates the labels of a service.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: a label has an invalid value. The message contains the valid values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        string strategy = LabelValues.Find(annotations, Strategy) ?? Spread;
        LabelValues.Require(strategy is Spread or BinPack, $"the label {Strategy} is \"{strategy}\": use {Spread} or {BinPack}");
        string priority = LabelValues.Find(annotations, Priority) ?? "0";
        LabelValues.Require(
            ReadPriority(priority) is not null,
            $"the label {Priority} is \"{priority}\": use a whole number from -{MaxPriority} to {MaxPriority}"
        );
    }

    /// <summary>Gets whether the service of a task uses the strategy <see cref="BinPack"/>.</summary>
    /// <returns>False also for an unknown strategy. It is possible if a manager that does not know the labels created the service.</returns>
    public static bool IsBinPacked(ClusterTask task) => LabelValues.Find(task.ServiceAnnotations, Strategy) == BinPack;

    /// <summary>Gets the priority of the service of a task.</summary>
    /// <returns>The priority; 0 if the label is missing or invalid.</returns>
    public static int GetPriority(ClusterTask task) =>
        LabelValues.Find(task.ServiceAnnotations, Priority) is { } text ? ReadPriority(text) ?? 0 : 0;

    private static int? ReadPriority(string text) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int priority)
        && priority is >= -MaxPriority and <= MaxPriority
            ? priority
            : null;
}

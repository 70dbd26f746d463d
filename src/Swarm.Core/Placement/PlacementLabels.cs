// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using System.Globalization;
using Swarm.Api;
using Swarm.Api.Objects;

namespace Swarm.Core.Internal;

/// <summary>Service labels that control task placement. Thread-safe.</summary>
/// <remarks>
/// SwarmKit's API has no fields for these settings, but managers preserve labels they do not recognize. Changes affect only new tasks.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class PlacementLabels
{
    /// <summary>
    /// The label that selects the strategy: <c>spread</c> (the default) distributes tasks across nodes, and <c>binpack</c> fills one node
    /// before using the next.
    /// </summary>
    public const string Strategy = "swarm.ext.v1.placement-strategy";

    /// <summary>
    /// The label that sets the scheduling priority, an integer from -1,000 to 1,000. The default is 0. When several services are pending,
    /// the one with the highest priority is placed first.
    /// </summary>
    public const string Priority = "swarm.ext.v1.placement-priority";

    /// <summary>The strategy that distributes tasks across nodes.</summary>
    public const string Spread = "spread";

    /// <summary>The strategy that fills one node before using the next.</summary>
    public const string BinPack = "binpack";

    private const int MaxPriority = 1_000;

    /// <summary>Validates a service's placement labels.</summary>
    /// <param name="annotations">The service's annotations, or null.</param>
    /// <exception cref="SwarmException">InvalidArgument: a label is invalid. The message lists the allowed values.</exception>
    internal static void Validate(Annotations? annotations)
    {
        string strategy = LabelValues.Find(annotations, Strategy) ?? Spread;
        LabelValues.Require(strategy is Spread or BinPack, $"invalid value \"{strategy}\" for label {Strategy}: use {Spread} or {BinPack}");
        string priority = LabelValues.Find(annotations, Priority) ?? "0";
        LabelValues.Require(
            ReadPriority(priority) is not null,
            $"invalid value \"{priority}\" for label {Priority}: use an integer from -{MaxPriority} to {MaxPriority}"
        );
    }

    /// <summary>Gets whether a task's service uses the <see cref="BinPack"/> strategy.</summary>
    /// <returns>False for any other strategy, including an unknown one accepted by a manager that does not validate these labels.</returns>
    public static bool IsBinPacked(ClusterTask task) => LabelValues.Find(task.ServiceAnnotations, Strategy) == BinPack;

    /// <summary>Gets the priority of a task's service.</summary>
    /// <returns>The priority; 0 if the label is missing or invalid.</returns>
    public static int GetPriority(ClusterTask task) =>
        LabelValues.Find(task.ServiceAnnotations, Priority) is { } text ? ReadPriority(text) ?? 0 : 0;

    private static int? ReadPriority(string text) =>
        int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int priority)
        && priority is >= -MaxPriority and <= MaxPriority
            ? priority
            : null;
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Options for task placement. The defaults match SwarmKit's.</summary>
public sealed class PlacementOptions
{
    /// <summary>
    /// Gets or sets how many recent failures of a service version cause a node to be avoided. Must be at least 1. The default is 5.
    /// A node that cannot find the service's image or command is avoided after one failure.
    /// </summary>
    internal int FailureThreshold { get; set; } = 5;

    /// <summary>Gets or sets how long a failure counts against a node. Must be positive. The default is 5 minutes.</summary>
    internal TimeSpan FailureWindow { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>
    /// Gets or sets how many failures are retained before the oldest are evicted. Must be at least 1. The default is 10,000.
    /// </summary>
    internal int MaxRememberedFailures { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets how many task groups have their pending reason refreshed per run, after node changes that did not unblock them. Must be
    /// at least 1. The default is 16.
    /// </summary>
    internal int RefreshesPerRun { get; set; } = 16;

    /// <summary>
    /// Gets or sets the maximum number of suitable nodes to score for each task, taken in strategy order. Must be at least 1. The default
    /// is 32.
    /// </summary>
    public int MaxScoredNodes { get; set; } = 32;

    /// <summary>Gets or sets the plugins, in execution order. The default is <see cref="PlacementPlugins.Default"/>.</summary>
    /// <remarks>
    /// Setting this property replaces the built-in rules, so resources and constraints are ignored unless the new list includes them. To
    /// add a plugin, call <see cref="WithPlugins"/>.
    /// </remarks>
    public IReadOnlyList<IPlacementPlugin> Plugins { get; set; } = PlacementPlugins.Default;

    /// <summary>
    /// Gets or sets a callback that receives the plugin's name, the task and the exception when a custom plugin fails. It runs on the
    /// scheduling thread and must not throw. Default: null, which lets the exception propagate.
    /// </summary>
    /// <remarks>
    /// With a callback, scheduling continues: a failed filter or reservation rejects the node, and a failed score counts as 0. Call
    /// <see cref="PlacementQueue.RetryRejectedBy"/> later to retry.
    /// </remarks>
    public Action<string, ClusterTask, Exception>? OnPluginError { get; set; }

    /// <summary>Creates a copy of these options with additional plugins.</summary>
    /// <param name="plugins">The plugins to run after the existing ones.</param>
    /// <returns>The copy. This instance is not modified.</returns>
    public PlacementOptions WithPlugins(IEnumerable<IPlacementPlugin> plugins)
    {
        ArgumentNullException.ThrowIfNull(plugins);
        var copy = (PlacementOptions)MemberwiseClone();
        copy.Plugins = [.. Plugins, .. plugins];
        return copy;
    }

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">A value is out of range, or a plugin has an invalid name or weight.</exception>
    /// <remarks>Intended for use by other Swarm packages only.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Require(FailureThreshold >= 1, "FailureThreshold must be at least 1");
        Require(FailureWindow > TimeSpan.Zero, "FailureWindow must be greater than zero");
        Require(MaxRememberedFailures >= 1, "MaxRememberedFailures must be at least 1");
        Require(RefreshesPerRun >= 1, "RefreshesPerRun must be at least 1");
        Require(MaxScoredNodes >= 1, "MaxScoredNodes must be at least 1");
        string? error = PluginRules.FindError(Plugins);
        Require(error is null, "Plugins: " + error);
    }

    private static void Require(bool holds, string rule)
    {
        if (!holds)
        {
            throw new ArgumentException("placement options: " + rule);
        }
    }
}

// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;
using Swarm.Api.Objects;

namespace Swarm.Scheduler;

/// <summary>Options for placement. The defaults are the same as in SwarmKit.</summary>
public sealed class PlacementOptions
{
    /// <summary>
    /// Gets or sets the number of recent failures of a service version after which a node is avoided. At least 1; default 5.
    /// </summary>
    public int FailureThreshold { get; set; } = 5;

    /// <summary>Gets or sets how long a failure is recent. More than zero; default 5 minutes.</summary>
    public TimeSpan FailureWindow { get; set; } = TimeSpan.FromMinutes(5);

    /// <summary>Gets or sets the maximum number of remembered failures. The oldest are removed first. At least 1; default 10,000.</summary>
    public int MaxRememberedFailures { get; set; } = 10_000;

    /// <summary>
    /// Gets or sets how many groups of pending tasks get a new explanation in one run, if nodes changed but cannot help. At least 1;
    /// default 16.
    /// </summary>
    public int RefreshesPerRun { get; set; } = 16;

    /// <summary>
    /// Gets or sets the maximum number of nodes that are compared by their scores for one task. They are the first suitable nodes in the
    /// order of the strategy. At least 1; default 32.
    /// </summary>
    public int MaxScoredNodes { get; set; } = 32;

    /// <summary>Gets or sets the plugins, in the order in which they run. Default: <see cref="PlacementPlugins.Default"/>.</summary>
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

    /// <summary>Creates a copy with more plugins.</summary>
    /// <param name="plugins">The plugins. They run after the existing plugins.</param>
    /// <returns>The copy. These options do not change.</returns>
    public PlacementOptions WithPlugins(IEnumerable<IPlacementPlugin> plugins)
    {
        ArgumentNullException.ThrowIfNull(plugins);
        var copy = (PlacementOptions)MemberwiseClone();
        copy.Plugins = [.. Plugins, .. plugins];
        return copy;
    }

    /// <summary>Checks the values of all options.</summary>
    /// <exception cref="ArgumentException">A value is out of its range, or a plugin has an invalid name or weight.</exception>
    /// <remarks>Only for other Swarm packages.</remarks>
    [EditorBrowsable(EditorBrowsableState.Never)]
    public void Validate()
    {
        Require(FailureThreshold >= 1, "FailureThreshold must be at least 1");
        Require(FailureWindow > TimeSpan.Zero, "FailureWindow must be more than zero");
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

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Scheduler;

namespace Swarm.Manager;

/// <summary>Timeouts and defaults of the controllers.</summary>
internal sealed class OrchestrationOptions
{
    /// <summary>Gets or sets how long a replacement waits for the old task to stop.</summary>
    /// <value>Default 1 minute; at least 0.</value>
    public TimeSpan OldTaskStopTimeout { get; set; } = SwarmDefaults.OldTaskStopTimeout;

    /// <summary>
    /// Gets or sets how long an update waits until a new task runs. After this time the task counts as failed, and the failure action of
    /// the update applies.
    /// </summary>
    /// <value>Default 10 minutes; more than 0.</value>
    public TimeSpan UpdateStartTimeout { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Gets or sets the number of tasks to keep for each slot, or for each node of a global service. Used if the cluster has no value. A
    /// negative value keeps all tasks.
    /// </summary>
    /// <value>Default 5.</value>
    public long TaskHistoryRetentionLimit { get; set; } = SwarmDefaults.TaskHistoryRetentionLimit;

    /// <summary>Gets or sets the number of specs to keep in the history of each service. The oldest are removed first.</summary>
    /// <value>Default 10; at least 2.</value>
    public int MaxServiceRevisions { get; set; } = 10;

    /// <summary>Gets or sets the options for the selection of nodes.</summary>
    /// <value>Default: the same values as in SwarmKit.</value>
    public PlacementOptions Placement { get; set; } = new();

    /// <summary>Gets or sets the receiver of <see cref="PlacementOptions.OnPluginError"/>, which the scheduler drives.</summary>
    public PluginRetries? PluginRetries { get; set; }

    /// <summary>Gets or sets whether task and network controllers start on first use. See <see cref="OnDemandController"/>.</summary>
    public bool StartsOnDemand { get; set; }

    /// <summary>Gets or sets the rules for the specs that controllers write.</summary>
    /// <value>Default: the rules of a manager without features.</value>
    public ServiceAdmission Admission { get; set; } = new([], new ManagerStatusList());

    /// <summary>Checks the values of all options.</summary>
    /// <exception cref="ArgumentException">A value is out of its range. The message contains the name of the option.</exception>
    internal void Validate()
    {
        if (OldTaskStopTimeout < TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(OldTaskStopTimeout)} is {OldTaskStopTimeout}; set it to at least 0.");
        }

        if (UpdateStartTimeout <= TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(UpdateStartTimeout)} is {UpdateStartTimeout}; set it to more than 0.");
        }

        if (MaxServiceRevisions < 2)
        {
            throw new ArgumentException($"{nameof(MaxServiceRevisions)} is {MaxServiceRevisions}; set it to at least 2.");
        }

        Placement.Validate();
    }

    internal OrchestrationOptions Copy() => (OrchestrationOptions)MemberwiseClone();
}

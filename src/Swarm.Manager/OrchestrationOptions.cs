// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using Swarm.Scheduler;

namespace Swarm.Manager;

/// <summary>Timeouts and defaults for the orchestration controllers.</summary>
internal sealed class OrchestrationOptions
{
    /// <summary>Gets or sets how long a replacement waits for the old task to stop.</summary>
    /// <value>The default is 1 minute. Must not be negative.</value>
    public TimeSpan OldTaskStopTimeout { get; set; } = SwarmDefaults.OldTaskStopTimeout;

    /// <summary>
    /// Gets or sets how long an update waits for a new task to start running before counting it as failed and applying the failure action.
    /// It also limits how long an update waits for other tasks to release the resources that the new task needs.
    /// </summary>
    /// <value>The default is 10 minutes. Must be positive.</value>
    public TimeSpan UpdateStartTimeout { get; set; } = TimeSpan.FromMinutes(10);

    /// <summary>
    /// Gets or sets the number of tasks to retain per slot (per node for global services) when the cluster doesn't specify a limit. A
    /// negative value retains all tasks.
    /// </summary>
    /// <value>The default is 5.</value>
    public long TaskHistoryRetentionLimit { get; set; } = SwarmDefaults.TaskHistoryRetentionLimit;

    /// <summary>Gets or sets the number of spec revisions to retain per service. The oldest are removed first.</summary>
    /// <value>The default is 10. Must be at least 2.</value>
    public int MaxServiceRevisions { get; set; } = 10;

    /// <summary>Gets or sets the task placement options.</summary>
    /// <value>The defaults match SwarmKit's.</value>
    public PlacementOptions Placement { get; set; } = new();

    /// <summary>
    /// Gets or sets the retry tracker that receives <see cref="PlacementOptions.OnPluginError"/> and is driven by the scheduler.
    /// </summary>
    public PluginRetries? PluginRetries { get; set; }

    /// <summary>Gets or sets whether task and network controllers start on first use. See <see cref="OnDemandController"/>.</summary>
    public bool StartsOnDemand { get; set; }

    /// <summary>Gets or sets the admission rules for specs written by controllers.</summary>
    /// <value>Defaults to the rules for a manager with no features.</value>
    public ServiceAdmission Admission { get; set; } = new([], new ManagerStatusList());

    /// <summary>Validates the options.</summary>
    /// <exception cref="ArgumentException">The option named in the message is out of range.</exception>
    internal void Validate()
    {
        if (OldTaskStopTimeout < TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(OldTaskStopTimeout)} is {OldTaskStopTimeout}; set it to at least 0.");
        }

        if (UpdateStartTimeout <= TimeSpan.Zero)
        {
            throw new ArgumentException($"{nameof(UpdateStartTimeout)} is {UpdateStartTimeout}; set it to a value greater than 0.");
        }

        if (MaxServiceRevisions < 2)
        {
            throw new ArgumentException($"{nameof(MaxServiceRevisions)} is {MaxServiceRevisions}; set it to at least 2.");
        }

        Placement.Validate();
    }

    internal OrchestrationOptions Copy() => (OrchestrationOptions)MemberwiseClone();
}

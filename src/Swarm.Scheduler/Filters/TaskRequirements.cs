// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>The requirements of a task, in the form that the filters need. Each part is read from the task once.</summary>
internal sealed class TaskRequirements(ClusterTask task)
{
    private ResourceShortage[]? _resources;
    private RequiredDrivers? _drivers;
    private (PortConfig.Types.Protocol Protocol, uint Port)[]? _hostPorts;
    private (string Id, string Name)[]? _networks;
    private VolumeRequest[]? _volumes;
    private ConstraintExpression[]? _constraints;
    private bool _hasInvalidConstraint;

    /// <summary>The reserved resources, and the number of nodes with too little of them.</summary>
    public ResourceShortage[] Resources => _resources ??= ResourceShortage.Of(task);

    public RequiredDrivers Drivers => _drivers ??= new RequiredDrivers(task);

    public (PortConfig.Types.Protocol Protocol, uint Port)[] HostPorts => _hostPorts ??= [.. TaskDemands.HostPorts(task)];

    /// <summary>The networks that connect the task with tasks on other nodes.</summary>
    public (string Id, string Name)[] Networks => _networks ??= task.Networks.Count == 0 ? [] : [.. NetworkTaskCounts.NetworksOf(task)];

    /// <summary>The cluster volumes that the task needs.</summary>
    public VolumeRequest[] Volumes => _volumes ??= [.. TaskVolumes.GetRequests(task.Spec)];

    /// <summary>The placement constraints. Null if one of them is invalid.</summary>
    public ConstraintExpression[]? Constraints
    {
        get
        {
            _constraints ??= ReadConstraints();
            return _hasInvalidConstraint ? null : _constraints;
        }
    }

    private ConstraintExpression[] ReadConstraints()
    {
        if (task.Spec?.Placement?.Constraints is not { Count: > 0 } texts)
        {
            return [];
        }

        var constraints = new List<ConstraintExpression>(texts.Count);
        foreach (string text in texts)
        {
            if (!ConstraintExpression.TryParse(text, out ConstraintExpression? constraint, out _))
            {
                _hasInvalidConstraint = true;
                return [];
            }

            constraints.Add(constraint);
        }

        return [.. constraints];
    }
}

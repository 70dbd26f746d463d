// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Api.Objects;
using Swarm.Core.Internal;
using Swarm.Scheduler.Internal;

namespace Swarm.Scheduler;

/// <summary>A task's requirements, lazily parsed and cached for the filters.</summary>
internal sealed class TaskRequirements(ClusterTask task)
{
    private ResourceShortage[]? _resources;
    private RequiredDrivers? _drivers;
    private (PortConfig.Types.Protocol Protocol, uint Port)[]? _hostPorts;
    private (string Id, string Name)[]? _networks;
    private Mount[]? _volumes;
    private ConstraintExpression[]? _constraints;
    private string? _constraintError;

    /// <summary>Gets the requested resources, each with a count of the nodes that are short of it.</summary>
    public ResourceShortage[] Resources => _resources ??= ResourceShortage.Of(task);

    public RequiredDrivers Drivers => _drivers ??= new RequiredDrivers(task);

    public (PortConfig.Types.Protocol Protocol, uint Port)[] HostPorts => _hostPorts ??= [.. TaskDemands.HostPorts(task)];

    /// <summary>Gets the task's overlay networks, excluding ingress.</summary>
    public (string Id, string Name)[] Networks => _networks ??= task.Networks.Count == 0 ? [] : [.. NetworkTaskCounts.NetworksOf(task)];

    /// <summary>The cluster volumes that the task needs.</summary>
    public Mount[] Volumes => _volumes ??= [.. ClusterVolumes.GetRequests(task.Spec)];

    /// <summary>Gets the placement constraints, or null if any is invalid.</summary>
    public ConstraintExpression[]? Constraints
    {
        get
        {
            _constraints ??= ReadConstraints();
            return _constraintError is null ? _constraints : null;
        }
    }

    /// <summary>Gets the syntax error in the first invalid constraint, or null if all are valid.</summary>
    public string? ConstraintError => Constraints is null ? _constraintError : null;

    private ConstraintExpression[] ReadConstraints()
    {
        if (task.Spec?.Placement?.Constraints is not { Count: > 0 } texts)
        {
            return [];
        }

        var constraints = new List<ConstraintExpression>(texts.Count);
        foreach (string text in texts)
        {
            if (!ConstraintExpression.TryParse(text, out ConstraintExpression? constraint, out string? error))
            {
                _constraintError = error;
                return [];
            }

            constraints.Add(constraint);
        }

        return [.. constraints];
    }
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;
using Swarm.Core;

namespace Swarm.Specs;

/// <summary>Validates placement constraints and placement labels with the parsers of the scheduler.</summary>
internal static class PlacementValidator
{
    /// <summary>Rejects constraints that the scheduler cannot parse.</summary>
    /// <param name="placement">The placement settings, or null.</param>
    public static void Validate(Placement? placement)
    {
        foreach (string expression in placement?.Constraints ?? [])
        {
            if (!PlacementConstraint.TryParse(expression, out _, out string? error))
            {
                throw SpecRules.Constraint.Rejection(error, expression);
            }
        }
    }

    /// <summary>Rejects labels that select an unknown placement strategy or an invalid priority.</summary>
    /// <param name="annotations">The annotations of the service, or null.</param>
    public static void Labels(Annotations? annotations)
    {
        try
        {
            PlacementLabels.Validate(annotations);
        }
        catch (SwarmException e)
        {
            throw SpecRules.PlacementLabel.Rejection(e.Message);
        }
    }
}

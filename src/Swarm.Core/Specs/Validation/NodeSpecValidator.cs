// SPDX-License-Identifier: Apache-2.0
using Swarm.Api;

namespace Swarm.Specs;

/// <summary>Validates node specs, without access to the store.</summary>
internal static class NodeSpecValidator
{
    /// <summary>Rejects a spec that violates a rule.</summary>
    /// <param name="spec">The spec.</param>
    public static void Validate(NodeSpec? spec)
    {
        SpecRules.SpecPresent.Require(spec is not null, "node");
        CommonValidator.SpecSize(spec!, "node");
        CommonValidator.Known(spec!.Availability, "availability");
        CommonValidator.Known(spec.DesiredRole, "role");
        CommonValidator.Known(spec.Membership, "membership");
    }
}

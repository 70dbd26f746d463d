// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;

namespace Swarm.Manager;

/// <summary>The validation errors reported by <see cref="GatewayChecks"/>.</summary>
internal static class GatewayRules
{
    public static readonly SpecRule Administrator = new(
        "gateway-administrator",
        SwarmErrorCode.PermissionDenied,
        "only an administrator, not an application on a worker, can change {0}: make the change on a manager or with a client file"
    );

    public static readonly SpecRule Setting = new("gateway-setting", SwarmErrorCode.InvalidArgument, "{0}");

    public static readonly SpecRule HostTaken = new(
        "host-taken",
        SwarmErrorCode.InvalidArgument,
        "service {1} is already published at {0}: use a different host name, or set a different path with the label " + GatewayLabels.Path
    );
}

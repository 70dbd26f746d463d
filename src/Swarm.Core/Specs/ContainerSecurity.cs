// SPDX-License-Identifier: Apache-2.0
using System.ComponentModel;

namespace Swarm.Core.Internal;

/// <summary>Security settings of containers that SwarmKit's messages have no field for.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ContainerSecurity
{
    /// <summary>
    /// The label of a container with the name of its AppArmor profile. The profile must exist on the nodes. Docker's own agents ignore the
    /// label and use the default profile.
    /// </summary>
    public const string AppArmorLabel = "swarm.ext.v1.apparmor";
}

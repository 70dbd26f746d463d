// SPDX-License-Identifier: Apache-2.0
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <content>Rules for cluster volumes.</content>
public static partial class SpecRules
{
    /// <summary>A volume must name its driver (storage plugin).</summary>
    public static readonly SpecRule VolumeDriver = new("volume-driver", InvalidArgument, "driver must be specified");

    /// <summary>A volume must specify an access mode.</summary>
    public static readonly SpecRule VolumeAccess = new("volume-access", InvalidArgument, "AccessMode must not be nil");

    /// <summary>A volume's access mode must specify either a file system or a block device.</summary>
    public static readonly SpecRule VolumeAccessType = new(
        "volume-access-type",
        InvalidArgument,
        "Volume AccessMode must specify either Mount or Block access type"
    );

    /// <summary>A group name can contain up to 64 letters, digits, '-', '_' and '.'. Argument: the name.</summary>
    public static readonly SpecRule VolumeGroup = new(
        "volume-group",
        InvalidArgument,
        "the group \"{0}\" is not valid: use at most 64 letters, digits, '-', '_' and '.'"
    );

    /// <summary>A volume's minimum size must not be negative or exceed its limit. Arguments: the minimum and the limit, in bytes.</summary>
    public static readonly SpecRule VolumeCapacity = new(
        "volume-capacity",
        InvalidArgument,
        "the minimum size of {0} bytes and the limit of {1} bytes are not valid: use a limit of 0 (none), or at least the minimum"
    );
}

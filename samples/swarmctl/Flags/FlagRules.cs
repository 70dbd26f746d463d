// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Samples.Swarmctl;

/// <summary>The syntax errors reported by <see cref="FlagText"/> and <see cref="FileReference"/>.</summary>
internal static class FlagRules
{
    /// <summary>A network attachment has an invalid format.</summary>
    public static readonly SpecRule NetworkFormat = new(
        "text-network",
        InvalidArgument,
        "use NAME, or NAME,alias=ALIAS, such as back,alias=database"
    );

    /// <summary>A short-form mount has an invalid format.</summary>
    public static readonly SpecRule MountFormat = new(
        "text-mount",
        InvalidArgument,
        "use SOURCE:TARGET or SOURCE:TARGET:ro, such as /srv/data:/data:ro"
    );

    /// <summary>A tmpfs mount has an invalid format.</summary>
    public static readonly SpecRule TmpfsFormat = new(
        "text-tmpfs",
        InvalidArgument,
        "use TARGET or TARGET:OPTIONS with the options size, mode, ro and rw, such as /tmp:size=64m,mode=1777,ro"
    );

    /// <summary>A secret or config reference has an invalid format.</summary>
    public static readonly SpecRule FileFormat = new(
        "text-file",
        InvalidArgument,
        "use NAME, NAME:TARGET or source=NAME,target=FILE,uid=1000,gid=1000,mode=0440"
    );

    /// <summary>A secret or config reference has an unknown field. Format argument: the field name.</summary>
    public static readonly SpecRule FileField = new(
        "text-file-field",
        InvalidArgument,
        "{0} is not a field: use NAME, NAME:TARGET or source=NAME,target=FILE,uid=1000,gid=1000,mode=0440"
    );

    /// <summary>A secret or config reference has no source.</summary>
    public static readonly SpecRule FileSource = new(
        "text-file-source",
        InvalidArgument,
        "the source is missing: use NAME, NAME:TARGET or source=NAME,target=FILE,uid=1000,gid=1000,mode=0440"
    );

    /// <summary>A file's UID or GID is not numeric. Format arguments: the field name and value.</summary>
    public static readonly SpecRule FileOwner = new("text-file-owner", InvalidArgument, "{0}={1} is not a numeric ID, such as {0}=1000");

    /// <summary>A ulimit has an invalid format.</summary>
    public static readonly SpecRule Ulimit = new(
        "text-ulimit",
        InvalidArgument,
        "use NAME=SOFT or NAME=SOFT:HARD, such as nofile=1024:2048"
    );

    /// <summary>A generic resource has an invalid format.</summary>
    public static readonly SpecRule GenericResource = new("text-generic-resource", InvalidArgument, "use KIND=COUNT, such as gpu=2");
}

// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <summary>The rules enforced by <see cref="SpecValidator"/> and by managers. Rules shared with SwarmKit use the same messages.</summary>
public static partial class SpecRules
{
    /// <summary>A spec must not be null. Argument: the spec kind.</summary>
    public static readonly SpecRule SpecPresent = new("spec-present", InvalidArgument, "{0} spec must be provided");

    /// <summary>A spec must not exceed 256 KiB. Arguments: the spec kind, and the actual and maximum sizes in bytes.</summary>
    public static readonly SpecRule SpecSize = new(
        "spec-size",
        InvalidArgument,
        "the {0} spec is {1} bytes, but the maximum is {2}: move large data to configs"
    );

    /// <summary>An object must have a name.</summary>
    public static readonly SpecRule NamePresent = new("name-present", InvalidArgument, "name must be provided");

    /// <summary>
    /// A service or network name may contain only letters, digits, '-' and '_', and must start and end with a letter or digit.
    /// </summary>
    public static readonly SpecRule NameForm = new("name-form", InvalidArgument, "name must be valid as a DNS name component");

    /// <summary>A service or network name must not exceed 63 characters.</summary>
    public static readonly SpecRule NameLength = new("name-length", InvalidArgument, "name must be 63 characters or fewer");

    /// <summary>A secret or config name can contain up to 64 letters, digits, '-', '_' and '.'.</summary>
    public static readonly SpecRule SecretNameForm = new(
        "secret-name-form",
        InvalidArgument,
        "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]"
    );

    /// <summary>A driver must have a name.</summary>
    public static readonly SpecRule DriverName = new(
        "driver-name",
        InvalidArgument,
        "driver name: if driver is specified name is required"
    );

    /// <summary>A duration must be valid. Argument: the field name.</summary>
    public static readonly SpecRule DurationForm = new("duration-form", InvalidArgument, "{0} is not a valid duration");

    /// <summary>An enum value must be defined. Arguments: the field name and the value.</summary>
    public static readonly SpecRule EnumValue = new("enum-value", InvalidArgument, "{0}: {1} is not a known value");
}

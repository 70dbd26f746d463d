// SPDX-License-Identifier: Apache-2.0
using Swarm.Core.Internal;
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Core;

/// <summary>
/// The rules that <see cref="SpecValidator"/> checks. Managers use the same rules. If SwarmKit has the same rule, the message is the same.
/// </summary>
public static partial class SpecRules
{
    /// <summary>A spec must not be null. Arguments: the kind of the spec.</summary>
    public static readonly SpecRule SpecPresent = new("spec-present", InvalidArgument, "{0} spec must be provided");

    /// <summary>A spec has at most 256 KiB. Arguments: the kind of the spec, its size and the maximum, in bytes.</summary>
    public static readonly SpecRule SpecSize = new(
        "spec-size",
        InvalidArgument,
        "the {0} spec has {1} bytes, but the maximum is {2}: move large data to configs"
    );

    /// <summary>An object needs a name.</summary>
    public static readonly SpecRule NamePresent = new("name-present", InvalidArgument, "name must be provided");

    /// <summary>The name of a service or network has letters, digits, '-' and '_'. It starts and ends with a letter or digit.</summary>
    public static readonly SpecRule NameForm = new("name-form", InvalidArgument, "name must be valid as a DNS name component");

    /// <summary>The name of a service or network has at most 63 characters.</summary>
    public static readonly SpecRule NameLength = new("name-length", InvalidArgument, "name must be 63 characters or fewer");

    /// <summary>The name of a secret or config has at most 64 letters, digits, '-', '_' and '.'.</summary>
    public static readonly SpecRule SecretNameForm = new(
        "secret-name-form",
        InvalidArgument,
        "invalid name, only 64 [a-zA-Z0-9-_.] characters allowed, and the start and end character must be [a-zA-Z0-9]"
    );

    /// <summary>A driver needs a name.</summary>
    public static readonly SpecRule DriverName = new(
        "driver-name",
        InvalidArgument,
        "driver name: if driver is specified name is required"
    );

    /// <summary>A duration must be valid. Arguments: the name of the value.</summary>
    public static readonly SpecRule DurationForm = new("duration-form", InvalidArgument, "{0} is not a valid duration");

    /// <summary>A value must be known. Arguments: the name of the value, and the value.</summary>
    public static readonly SpecRule EnumValue = new("enum-value", InvalidArgument, "{0}: {1} is not a known value");
}

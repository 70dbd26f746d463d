// SPDX-License-Identifier: Apache-2.0
using Swarm.Core;
using static Swarm.Core.SwarmErrorCode;

namespace Swarm.Compose;

/// <summary>
/// Validation rules for Compose files. Most take the error location (file, line and key) as their first argument, for example
/// <c>compose.yml:7: services.web.ports</c>.
/// </summary>
public static class ComposeRules
{
    /// <summary>A file must be readable. Arguments: path, reason.</summary>
    public static readonly SpecRule Unreadable = new("compose-unreadable", InvalidArgument, "cannot read {0}: {1}");

    /// <summary>A file must be valid YAML. Arguments: location, parser error.</summary>
    public static readonly SpecRule Yaml = new("compose-yaml", InvalidArgument, "{0}: invalid YAML: {1}");

    /// <summary>A file must be within the size limits. Arguments: location, limit.</summary>
    public static readonly SpecRule Size = new("compose-size", InvalidArgument, "{0}: the file is too large: the limit is {1}");

    /// <summary>A mapping must not contain duplicate keys. Arguments: location.</summary>
    public static readonly SpecRule DuplicateKey = new(
        "compose-repeated-key",
        InvalidArgument,
        "{0} is a duplicate key: remove one of them"
    );

    /// <summary>Unknown keys are not allowed. Arguments: location of the first unknown key, suggested fix.</summary>
    public static readonly SpecRule UnknownKey = new("compose-unknown-key", InvalidArgument, "{0} is not a valid Compose key{1}");

    /// <summary>
    /// A value must be the kind its key requires: scalar, list or mapping. Arguments: location, expected kind, actual kind.
    /// </summary>
    public static readonly SpecRule Kind = new("compose-kind", InvalidArgument, "{0} must be {1}, not {2}");

    /// <summary>A value must be valid for its key. Arguments: location, problem.</summary>
    public static readonly SpecRule Value = new("compose-value", InvalidArgument, "{0}: {1}");

    /// <summary>A variable in braces must be well-formed. Arguments: location, offending string.</summary>
    public static readonly SpecRule Template = new(
        "compose-template",
        InvalidArgument,
        "{0}: invalid variable syntax in \"{1}\": use ${{NAME}} for a variable, or $$ for a dollar sign"
    );

    /// <summary>A required variable must have a value. Arguments: location, variable name, custom error message from the file.</summary>
    public static readonly SpecRule Variable = new("compose-variable", InvalidArgument, "{0}: the required variable {1} has no value{2}");

    /// <summary>A service can reference only objects defined in the file. Arguments: location, object kind, key.</summary>
    public static readonly SpecRule Undefined = new(
        "compose-undefined",
        InvalidArgument,
        "{0}: there is no {1} \"{2}\": add it to the top-level {1}s section"
    );

    /// <summary>The stack name must be valid. Arguments: name.</summary>
    public static readonly SpecRule StackName = new(
        "compose-stack-name",
        InvalidArgument,
        "\"{0}\" is not a valid stack name: use letters, digits, '-' and '_'"
    );

    /// <summary>Files and services must not have circular dependencies. Arguments: location, names in the cycle.</summary>
    public static readonly SpecRule Cycle = new("compose-circle", InvalidArgument, "{0}: circular dependency: {1}");
}
